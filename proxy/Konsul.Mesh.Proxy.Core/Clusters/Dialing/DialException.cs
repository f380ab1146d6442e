namespace Konsul.Mesh.Proxy.Core.Clusters.Dialing;

/// <summary>A connection to an endpoint could not be opened: nothing of any request has been sent, another endpoint may be tried.</summary>
internal sealed class DialException(string message, Exception? inner = null) : IOException(message, inner)
{
    /// <summary>A limit of the cluster forbade it: the endpoint had no part in it.</summary>
    public bool IsOverflow { get; init; }

    /// <summary>Set where the caller may know why: "it …".</summary>
    public string Reason { get; init; } = "";
}
