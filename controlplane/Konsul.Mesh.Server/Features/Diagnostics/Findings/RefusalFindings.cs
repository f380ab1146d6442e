using Konsul.Mesh.Model.Catalog;
using Konsul.Mesh.Model.Versioning;
using Konsul.Mesh.Wire.V1;

namespace Konsul.Mesh.Server.Features.Diagnostics.Findings;

/// <summary>The proxies and agents that the servers keep refusing. Both check and explain report these.</summary>
/// <remarks>
/// A refusal is an error only if the client has proven that it belongs to the mesh. That of any other client is a warning or a note, so
/// that a client outside the mesh cannot fail the check.
/// </remarks>
internal sealed class RefusalFindings(MeshFacts facts)
{
    /// <summary>A new token is unknown to some servers for a moment.</summary>
    private const long PersistenceMs = 5_000;

    /// <summary>Agents and registrations are retried within this time.</summary>
    private const long OngoingMs = 10_000;

    /// <summary>Longer than the longest backoff of a discovery stream.</summary>
    private const long BackoffMs = 60_000;

    private List<RefusedClient> Clients => field ??=
    [
        .. from client in facts.Servers.SelectMany(server => server.Status?.Refusals ?? [])
           group client by (client.IsAgent, client.Service, client.Node, client.Address) into same
           let latest = same.MinBy(client => client.LastAgeMs)!
           where same.Max(client => client.FirstAgeMs) - latest.LastAgeMs >= PersistenceMs && GoesOn(latest)
           select latest,
    ];

    /// <param name="includes">Selects the services whose proxies to check.</param>
    /// <param name="isOperator">Only an operator is told of clients that have not proven who they are.</param>
    public IEnumerable<Finding> All(Func<string, bool> includes, bool isOperator) =>
        from client in Clients
        where client.Proof != RefusalProof.Member ? isOperator : client.IsAgent || includes(client.Service)
        where IsVisible(client)
        select Describe(client).About(client.Service.Length > 0 ? client.Service : client.Node);

    public IEnumerable<Finding> OfService(string service) => OfMembers(client => client.Service == service);

    /// <summary>The refusals of a service's proxies, and of the agents on the nodes of its instances.</summary>
    public IEnumerable<Finding> Behind(string service) => OfMembers(client => client.IsAgent
        ? facts.View.Catalog.Instances(service).Any(instance => instance.Node == client.Node)
        : client.Service == service);

    private static Finding Describe(RefusedClient client)
    {
        var node = client.Node.Length > 0 ? $" on {client.Node}" : "";
        var who = client.IsAgent ? $"the agent{node}"
            : client.Service.Length > 0 ? $"a proxy of {client.Service}{node}"
            : client.Reason == RefusalReason.UntrustedCertificate ? "a client"
            : $"a proxy{node}";
        var grant = client.IsAgent ? "node:write on its node" : "service:write on its service and its sidecar, as a service identity gives";
        var (why, fix) = client.Reason switch
        {
            RefusalReason.NoToken => ("it sends no token", $"Give it a token with {grant}."),
            RefusalReason.UnknownToken => ("its token was deleted, has expired or is mistyped", $"Give it a new token with {grant}."),
            RefusalReason.LacksPermission =>
                ("its token lacks a permission", $"The token needs {grant}. The client's log has the details."),
            RefusalReason.NameTaken => ("its node name is taken", "Give it another name with `--node`."),
            RefusalReason.UntrustedCertificate =>
                ("its certificate is not from this mesh's CA", "If it is a proxy, empty its `--cache-dir`."),
            RefusalReason.Outdated => ($"it runs {client.Version}", SupportedVersions.Advice),
            _ => ("of a reason that this server does not know", "Read the client's log."),
        };
        var message = $"The servers refuse {who} at {client.Address}, because {why}.";
        return client.Proof switch
        {
            RefusalProof.Member => Finding.Error(message, fix),
            RefusalProof.Token => Finding.Warning(message, fix),
            _ => new Finding(Outcome.Ok, $"{message} It may be a stranger.", fix),
        };
    }

    private IEnumerable<Finding> OfMembers(Func<RefusedClient, bool> include) =>
        Clients.Where(client => client.Proof == RefusalProof.Member && include(client) && IsVisible(client)).Select(Describe);

    private bool IsVisible(RefusedClient client) =>
        (client.Service.Length == 0 || facts.Sees.Service(client.Service)) && (client.Node.Length == 0 || facts.Sees.Node(client.Node));

    private bool GoesOn(RefusedClient client) => client.IsAgent
        ? client.LastAgeMs <= OngoingMs && !IsImpostor(client)
        : client.LastAgeMs <= OngoingMs || (client.LastAgeMs <= BackoffMs && !HasConnected(client));

    /// <summary>Anyone on an agent's host has its address. While the real agent is accepted, that proves nothing.</summary>
    private bool IsImpostor(RefusedClient agent) =>
        agent.Proof == RefusalProof.Member
        && facts.View.Catalog.Check(agent.Node, LivenessChecks.NodeCheckId)?.Status == CheckStatus.Passing;

    private bool HasConnected(RefusedClient client) => facts.View.Catalog.InstancesOn(client.Node).Any(
        proxy => (client.Service.Length == 0 || MeshFacts.ServiceOf(proxy) == client.Service) && facts.StreamOf(proxy) is not null);
}
