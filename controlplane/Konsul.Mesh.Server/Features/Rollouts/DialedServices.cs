using System.Text.Json;
using Konsul.Mesh.Discovery;
using Konsul.Mesh.Discovery.Streams;
using Konsul.Mesh.Model.Catalog;
using Konsul.Mesh.Server.Composition;
using Konsul.Mesh.Server.Features.Rehearsal;
using Konsul.Mesh.Server.Replication;
using Konsul.Mesh.State;
using Konsul.Mesh.State.Cluster;

namespace Konsul.Mesh.Server.Features.Rollouts;

/// <summary>Asks every server of the datacenter what its proxyless clients have dialed.</summary>
internal sealed class DialedServices(ServerContext server, DiscoveryService discovery)
{
    /// <summary>Pairs of a calling and a dialed service in one server's response.</summary>
    private const int MaxPairs = 20_000;

    private static readonly TimeSpan PeerTimeout = TimeSpan.FromSeconds(1);

    public byte[] OnCall() => JsonSerializer.SerializeToUtf8Bytes(Own(), ForecastJson.Default.ListDialingClient);

    /// <returns>The clients, and whether every server has responded.</returns>
    public async Task<(List<DialingClient> Clients, bool IsComplete)> CollectAsync(StateView view, CancellationToken cancellation)
    {
        if (!view.Catalog.AllInstances.Any(instance => instance.IsProxyless()))
            return ([], true);
        var others = view.Cluster.Servers.Where(member => member.Name != server.State.NodeName);
        var responses = await Task.WhenAll(others.Select(member => AskAsync(member, cancellation)));
        return ([.. Own(), .. responses.SelectMany(clients => clients ?? [])], !responses.Contains(null));
    }

    /// <summary>The instances of a service get the same routes, so one agent stands for all.</summary>
    private List<DialingClient> Own()
    {
        var catalog = server.State.View.Catalog;
        var callers = discovery.ConnectedProxies.Where(proxy => catalog.Instance(proxy.Node, proxy.ProxyId)?.IsProxyless() == true)
            .GroupBy(proxy => proxy.Service, (_, agents) => (Agent: agents.First(), Dialed: DialedBy(agents)))
            .Where(caller => caller.Dialed.Count > 0).OrderBy(caller => caller.Dialed.Count).ToList();

        // Each caller gets at most an equal part of the room that smaller ones have left, so none can crowd out the others.
        var (clients, room) = (new List<DialingClient>(), MaxPairs);
        foreach (var (agent, dialed) in callers)
        {
            var share = room / (callers.Count - clients.Count);
            clients.Add(new(agent.Node, agent.ProxyId, [.. dialed.Take(share)]));
            room -= clients[^1].Services.Count;
        }

        return clients;

        static HashSet<string> DialedBy(IEnumerable<ConnectedProxy> agents) => [.. agents.SelectMany(a => a.LoadedServices)];
    }

    /// <returns>Null if the server is unreachable.</returns>
    private async Task<List<DialingClient>?> AskAsync(ServerMember member, CancellationToken cancellation)
    {
        var call = server.Peers!.CallAsync(member, PeerCallKind.ListDialed, default, cancellation);
        await ((Task)call).WaitAsync(PeerTimeout, server.Time, cancellation).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        return call.IsCompletedSuccessfully && await call is { IsEmpty: false } body
            ? JsonSerializer.Deserialize(body.Span, ForecastJson.Default.ListDialingClient)
            : null;
    }
}
