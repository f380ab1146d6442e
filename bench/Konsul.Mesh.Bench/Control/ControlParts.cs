using Konsul.Mesh.Bench.Agents;
using Konsul.Mesh.Bench.Parts;
using Konsul.Mesh.Bench.Traffic;

namespace Konsul.Mesh.Bench.Control;

/// <summary>The benchmarks of the control plane.</summary>
internal static class ControlParts
{
    public static readonly IReadOnlyList<Part> All =
    [
        new("catalog", [], (run, cancel) => CatalogFigures.RunAsync(run.Server, run.Options, run.Time, cancel)),
        new("watchers", [], (run, cancel) => WatcherFigures.RunAsync(run.Server, run.Options, run.Time, cancel)),
        new("churn", [], ChurnFigures.RunAsync),
        new("dns", ["dnsperf", "taskset"], (run, cancel) => new DnsFigures(run.Options, run.Server, run.Folder, run.Time, run.Output).RunAsync(cancel)),
        new("traffic", [], TrafficFigures.RunAsync),
        new("one-service", [], OneServiceFigures.RunAsync),
        new("apply", [], ApplyFigures.RunAsync),
        new("agents", [], AgentFigures.RunAsync),
        new("registration", [], RegistrationFigures.RunAsync),
        new("edge", ["mosquitto", "dd"], EdgeFigures.RunAsync),
        new("secrets", ["h2load"], SecretFigures.RunAsync),
        new("audit", ["h2load"], SecretFigures.RunAuditAsync),
        new("directory", ["nginx"], DirectoryFigures.RunAsync),
        new("services", [], FleetFigures.RunNewServiceAsync),
        new("subscribe", [], FleetFigures.RunSubscribeAsync),
        new("sidecars", [], FleetFigures.RunAsync),
    ];
}
