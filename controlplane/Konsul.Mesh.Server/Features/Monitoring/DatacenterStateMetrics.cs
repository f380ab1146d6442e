using Konsul.Mesh.Api.Authorization;
using Konsul.Mesh.Api.Replication;
using Konsul.Mesh.Log;
using Konsul.Mesh.Model;
using Konsul.Mesh.Model.Catalog;
using Konsul.Mesh.Server.Configuration;
using Konsul.Mesh.State.Acl;
using Konsul.Mesh.State.Catalog;
using Konsul.Mesh.State.Commands;
using Konsul.Mesh.State.Transactions;
using Konsul.Mesh.Telemetry.Metrics;

namespace Konsul.Mesh.Server.Features.Monitoring;

/// <summary>Exports registrations, instances by service and the replication lag. Sidecar proxies do not count as instances.</summary>
internal sealed class DatacenterStateMetrics : IDisposable
{
    /// <summary>Leaves space below the series cap for the last named service and for the unnamed remainder.</summary>
    private static readonly int MaxNamedSeries = new MetricRegistryOptions().MaxSeries - 6;

    private static readonly string[] Statuses = ["passing", "warning", "critical"];

    private readonly CounterFamily _registrations;
    private readonly IDisposable[] _observed;
    private Action<ObservationSink>? _instances;
    private Action<ObservationSink>? _lag;

    public DatacenterStateMetrics(MetricRegistry registry)
    {
        _registrations = registry.Counter(
            "konsul.agent.registrations", "{registration}", "Service instances registered or updated through this server.", "datacenter");
        _observed =
        [
            registry.ObservableGauge(
                "konsul.service.instances", "{instance}", "Instances of a service by health status; reported by the leader.",
                ["service_name", "service_namespace", "status"], sink => _instances?.Invoke(sink)),
            registry.ObservableGauge(
                "konsul.cluster.replication.lag", "s",
                "Time since a secondary datacenter was last known to be current with the primary; reported by its leader.",
                ["dc", "primary"], sink => _lag?.Invoke(sink)),
        ];
    }

    public void Watch(ReplicatedState state, IAclResolver acl, ServerIdentity identity, Func<(string? Primary, TimeSpan? Lag)> replication)
    {
        state.Committed += command =>
        {
            if (RegistrationsIn(command) is > 0 and var count)
                _registrations.With(identity.Datacenter).Inc(count);
        };
        _instances = sink =>
        {
            if (state.Log.Status.Role == LogRole.Leader)
                ObserveInstances(state, acl, sink);
        };
        _lag = sink =>
        {
            if (state.Log.Status.Role == LogRole.Leader && replication() is ({ } primary, { } behind))
                sink.Observe(behind.TotalSeconds, identity.Datacenter, primary);
        };
    }

    public void Dispose() => Array.ForEach(_observed, o => o.Dispose());

    private static bool IsInstance(ServiceInstance service) => service.Kind != ServiceKind.ConnectProxy;

    private static int RegistrationsIn(Command command) => command switch
    {
        Register register => register.Services.Count(IsInstance),
        Batch batch => batch.Commands.Sum(RegistrationsIn),
        Transaction transaction => transaction.Operations.Count(
            o => o is { Verb: TxnVerb.Set or TxnVerb.Cas, Service: { } service } && IsInstance(service)),
        _ => 0,
    };

    /// <summary>
    /// <c>/metrics</c> needs no token, so it names only the services that the anonymous token may read. The others, and those beyond the
    /// series cap, share series without a name, which keeps sums correct.
    /// </summary>
    private static void ObserveInstances(ReplicatedState state, IAclResolver acl, ObservationSink sink)
    {
        var catalog = state.View.Catalog;
        var visible = acl.Find(null) is { } anonymous ? new AclFilter(anonymous.Authorizer) : null;
        var (unnamed, series) = (new int[Statuses.Length], 0);
        foreach (var service in catalog.ServiceNames)
        {
            var isNamed = series <= MaxNamedSeries && visible?.Service(service) == true;
            var counts = isNamed ? new int[Statuses.Length] : unnamed;
            var instances = catalog.Instances(service).Where(IsInstance).ToList();
            foreach (var instance in instances.Where(i => catalog.StandingOf(i) != Standing.Unselected))
                counts[(int)catalog.StatusOf(instance.Node, instance.Id)]++;
            if (isNamed && instances.Count > 0)
                series += Observe(sink, counts, QualifiedName.NameOf(service), QualifiedName.NamespaceOf(service));
        }

        if (unnamed.Sum() > 0)
            Observe(sink, unnamed, "", "");
    }

    /// <summary>Omits zeros except for <c>passing</c>, on which alerts depend. Returns the number of series.</summary>
    private static int Observe(ObservationSink sink, int[] counts, string name, string ns)
    {
        var series = 0;
        for (var status = 0; status < counts.Length; status++)
        {
            if (counts[status] > 0 || status == (int)CheckStatus.Passing)
            {
                sink.Observe(counts[status], name, ns, Statuses[status]);
                series++;
            }
        }

        return series;
    }
}
