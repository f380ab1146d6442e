using System.Net;

namespace Konsul.Mesh.Releases.Recordings;

/// <summary>The data that a program must serve after it opens a recording.</summary>
/// <param name="Dump">The released program's <see cref="ApiDump"/>.</param>
public sealed record RecordingManifest(HashSet<string> Dump)
{
    public DateTimeOffset RecordedAt { get; init; } = TimeProvider.System.GetUtcNow();

    /// <summary>Only for a server.</summary>
    public SampleState? State { get; init; }

    /// <summary>Only for servers that have stored each other's addresses, by the folder of each.</summary>
    public Dictionary<string, string> GrpcAddresses { get; init; } = [];

    /// <summary>Only for a sidecar: see <see cref="SampleSidecar.Calls"/>.</summary>
    public KeyValuePair<string, HttpStatusCode>[] Calls { get; init; } = [];

    /// <summary>Only for konsulctl.</summary>
    public RecordedLogin[] Logins { get; init; } = [];
}
