namespace Konsul.Mesh.Proxy.Core.Management;

public sealed record ClusterDescription(
    string Name, string Service, string Datacenter, string Protocol, string Sni, string Identity, IReadOnlyList<EndpointDescription> Endpoints)
{
    /// <summary>The algorithm, as configuration entries name it.</summary>
    public string Balancing { get; init; } = "";

    /// <summary>Whether so many instances are out that it does not count.</summary>
    public bool Panic { get; init; }

    /// <summary>Requests under way.</summary>
    public int Requests { get; init; }

    /// <summary>Of them, those that wait for a connection.</summary>
    public int Waiting { get; init; }

    /// <summary>TCP connections and upgrades.</summary>
    public int Connections { get; init; }
}
