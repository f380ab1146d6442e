namespace Konsul.Mesh.Proxy.Core.AccessLogs;

/// <summary>Selects the requests and connections of a tap. Empty strings match everything.</summary>
/// <param name="Id">Repeated in the tap's records.</param>
public sealed record TapFilter(ulong Id)
{
    public string Source { get; init; } = "";

    public string Destination { get; init; } = "";

    public string Method { get; init; } = "";

    public string PathPrefix { get; init; } = "";

    /// <summary>Failed gRPC calls and TCP connections count as 500, and denied ones as 403.</summary>
    public long MinStatus { get; init; }

    /// <summary>0 for the default.</summary>
    public long MaxPerSecond { get; init; }

    public bool IncludesHeaders { get; init; }
}
