using Konsul.Mesh.Model.Catalog;
using Konsul.Mesh.Model.Chains;
using Konsul.Mesh.Model.ConfigEntries;
using Konsul.Mesh.Server.Composition;
using Konsul.Mesh.Server.Features.ConfigEntries;
using Konsul.Mesh.Server.Features.Traffic;
using Konsul.Mesh.State;
using Konsul.Mesh.State.Rollouts;

namespace Konsul.Mesh.Server.Features.Rollouts;

/// <summary>Finds harm that no call shows yet. Unlike <see cref="BlindSpots"/>, it looks at the state of the mesh.</summary>
internal sealed class HiddenEffects(ServerContext server, TrafficStore traffic, EmptySubsets emptySubsets)
{
    private static readonly TimeSpan RecentWindow = TimeSpan.FromMinutes(1);

    /// <returns>Why the step cannot pass; null if nothing was found.</returns>
    public string? DoubtAbout(Rollout rollout) => EmptyCanary(rollout) ?? UntriedProtocol(rollout);

    /// <summary>With a failover to the stable subset, no call shows that the canary is gone.</summary>
    private string? EmptyCanary(Rollout rollout) =>
        rollout.Canary is { } plan && emptySubsets.Of(plan.Service, server.State.View).Contains(plan.Canary)
            ? $"The subset {plan.Canary} has no healthy instance in {server.Datacenter}."
            : null;

    /// <summary>Open connections keep their protocol, so a client with a pool fails only when it next connects.</summary>
    private string? UntriedProtocol(Rollout rollout)
    {
        if (!rollout.IsRunning || !rollout.Entries.Any(entry => entry.Kind is ProxyDefaults.KindWord or ServiceDefaults.KindWord))
            return null;

        var after = server.State.View;
        if (StateStore.Preview(after, RolloutSteps.Undo(rollout.Entries, default)).View is not { } before)
            return null;

        var edges = traffic.Snapshot(RecentWindow).Edges((_, destination) => IsHttp(after, destination) && !IsHttp(before, destination));
        var isUntried = edges.GroupBy(edge => edge.Destination).Any(service => service.Any(IsOpenTcp) && !service.Any(HasServedHttp));

        // The rollout's readers may not see the service's name.
        return isUntried ? "A service that the change declares as HTTP has only TCP connections from before it, and no request yet." : null;

        static bool IsHttp(StateView view, string service) => ConfigEntrySets.IsHttpLike(view.Config.ProtocolOf(service));

        static bool IsOpenTcp(TrafficEdge edge) => edge is { Protocol: ServiceProtocol.Tcp, Stats.OpenConnections: > 0 };

        static bool HasServedHttp(TrafficEdge edge) => edge.Stats.Requests > edge.Stats.Errors;
    }
}
