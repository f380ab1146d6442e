using Konsul.Mesh.Model.Catalog;
using Konsul.Mesh.State;
using Konsul.Mesh.State.Catalog;
using Konsul.Mesh.State.Events;

namespace Konsul.Mesh.Discovery.Translation;

/// <summary>Decides when the proxy of an instance whose version is rejected sheds its calls.</summary>
internal static class RejectedInstances
{
    private static readonly Topic Rollouts = new("Rollouts", "");

    /// <summary>Whether the sidecar's instance is held, rejected and not on trial, and another instance can take its calls.</summary>
    /// <param name="topics">
    /// Gets what the answer depends on. Only the proxies of a rejected version follow the instances of their own service, so that a change
    /// of one instance does not translate all the others again.
    /// </param>
    public static bool ShedsCalls(StateView view, ServiceInstance sidecar, HashSet<Topic> topics)
    {
        if (!sidecar.IsGuarded())
            return false;

        var catalog = view.Catalog;
        var version = sidecar.Version()!;
        var identity = PodRecords.IdentityOf(catalog, sidecar, ServiceOf(sidecar));
        var verdict = view.Rollouts.VerdictOn(identity, version);

        // A released version is never judged again.
        if (verdict != VersionVerdict.Released)
            topics.Add(Rollouts);
        if (verdict != VersionVerdict.Rejected || view.Rollouts.TrialOf(identity, version) is not null)
            return false;

        // A pod has a record for each port of a Service that leads to it.
        List<ServiceInstance> records =
            PodRecords.IsOnPod(catalog, sidecar) ? [.. PodRecords.ServedBy(catalog, sidecar.Node, identity)] : [sidecar];
        topics.UnionWith(records.Select(ServiceOf).SelectMany(EndpointsTranslator.Topics));
        var instances = records.Where(catalog.HasHold).SelectMany(held => catalog.ConnectEndpoints(ServiceOf(held)));
        return instances.Any(other => other.Version() != version && catalog.StandingOf(other) == Standing.Serving);
    }

    private static string ServiceOf(ServiceInstance record) => record.Proxy!.DestinationServiceName;
}
