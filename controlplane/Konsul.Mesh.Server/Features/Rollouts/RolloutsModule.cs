using Google.Protobuf;
using Konsul.Mesh.Api.Http;
using Konsul.Mesh.Discovery;
using Konsul.Mesh.Server.Composition;
using Konsul.Mesh.Server.Features.ConfigEntries;
using Konsul.Mesh.Server.Features.Federation;
using Konsul.Mesh.Server.Features.Traffic;
using Konsul.Mesh.Server.Features.Versions;
using Konsul.Mesh.Server.Replication;
using Konsul.Mesh.Server.Scheduling;

namespace Konsul.Mesh.Server.Features.Rollouts;

/// <summary>Changes that the servers watch and, on a regression, undo.</summary>
internal sealed class RolloutsModule
{
    private readonly ServerContext _server;

    public RolloutsModule(ServerContext server, TrafficStore traffic, DiscoveryService discovery, DatacenterLinks links, ApiSettings api)
    {
        var samples = new SampleCollector(server, traffic, discovery, links);
        var dialed = new DialedServices(server, discovery);
        var forecasts = new ForecastCollector(server, traffic, dialed, discovery, links);
        var emptySubsets = new EmptySubsets(discovery.Options);
        var planner = new RolloutPlanner(server, samples, forecasts, emptySubsets);
        var judge = Judge = new RolloutJudge(server, traffic, samples, new HiddenEffects(server, traffic, emptySubsets));
        var versions = new RegisteredVersions();
        var trials = new TrialPlanner(server, samples);
        var deployments = new DeploymentSupervisor(server, versions, trials, judge);
        (_server, Supervisor) = (server, new RolloutSupervisor(server, judge, forecasts, deployments, api));

        var progress = new ProgressCache(judge, server.Time);
        var deploymentRoutes = new DeploymentEndpoints(server, versions, trials, progress, traffic);
        server.Map(samples, forecasts, deploymentRoutes, new RolloutEndpoints(server, planner, emptySubsets, progress, deploymentRoutes));
        server.PeerCalls.Add(PeerCallKind.ListDialed, _ => dialed.OnCall());
        server.PeerCalls.Add(PeerCallKind.ListNacks, _ => samples.OwnNacks().ToByteArray());
    }

    public RolloutSupervisor Supervisor { get; }

    public RolloutJudge Judge { get; }

    public void Start()
    {
        var pause = TimeSpan.FromSeconds(Math.Min(1, _server.Settings.Traffic.ReportInterval.TotalSeconds));
        var log = _server.Logger<RolloutSupervisor>();
        _server.Own(new PeriodicTask("Failed to advance rollouts", Supervisor.RunOnceAsync, pause, _server.Time, log)).Start();
    }
}
