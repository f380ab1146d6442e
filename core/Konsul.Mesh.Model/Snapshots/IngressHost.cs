using Konsul.Mesh.Model.ConfigEntries.Parts;
using Konsul.Mesh.Model.Intentions;

namespace Konsul.Mesh.Model.Snapshots;

/// <summary>Maps a host pattern to a service.</summary>
/// <param name="Host">Lower case, without port: exact, "*.domain", "name.ingress.*" or "*".</param>
/// <param name="Cluster">The <see cref="Snapshots.Cluster.Name"/> it leads to.</param>
public sealed record IngressHost(string Host, string Cluster)
{
    /// <summary>The certificate presented when SNI matches the host; empty uses the listener's.</summary>
    public string CertFile { get; init; } = "";

    public string KeyFile { get; init; } = "";

    public HeaderModifiers? RequestHeaders { get; init; }

    public HeaderModifiers? ResponseHeaders { get; init; }

    /// <summary>The permission that requests must match; null allows all.</summary>
    public IntentionPermission? Permission { get; init; }

    public EdgePolicy? Edge { get; init; }
}
