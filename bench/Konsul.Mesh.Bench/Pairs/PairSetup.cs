using Konsul.Mesh.Bench.Certificates;
using Konsul.Mesh.TestKit.Processes;

namespace Konsul.Mesh.Bench.Pairs;

/// <summary>The inputs of a pair: its folder, the certificates and the app.</summary>
internal sealed record PairSetup(string Folder, MeshCertificates Certificates, int AppPort, TimeProvider Time)
{
    public Topology Topology { get; init; }

    /// <summary>A Unix socket on which the app listens too.</summary>
    public string? AppSocket { get; init; }

    /// <summary>One of <see cref="HaProxyBuild"/>.</summary>
    public string HaProxy { get; init; } = HaProxyBuild.Host;

    /// <summary>HAProxy's limit on client connections.</summary>
    public int MaxConnections { get; init; } = 4096;

    /// <summary>Of a Konsul Mesh pair that starts its own server.</summary>
    public ProxyLimits Limits { get; init; } = ProxyLimits.Default;

    public PairSetup For(string pair)
    {
        var folder = Path.Combine(Folder, pair);
        Directory.CreateDirectory(folder);
        return this with { Folder = folder };
    }
}
