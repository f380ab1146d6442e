using Konsul.Mesh.Api.Features.HealthChecks;
using Konsul.Mesh.Api.Features.Registration;
using Konsul.Mesh.Api.Features.Workloads;
using Konsul.Mesh.Api.Replication;
using Konsul.Mesh.Server.Features.Liveness;
using Konsul.Mesh.Server.Replication;
using Konsul.Mesh.State;
using Konsul.Mesh.Telemetry.Families;
using Konsul.Mesh.Telemetry.Metrics;
using Konsul.Mesh.TestKit;
using Microsoft.Extensions.Logging.Abstractions;

namespace Konsul.Mesh.Server.Tests.Features.Liveness;

public sealed class LivenessMonitorTests
{
    /// <summary>A new leader asked all servers for their sidecars for the first time just when clients waited for it, and compiled that code first.</summary>
    [Fact]
    public async Task Follower_HasAskedForSidecarsOnce_BeforeItEverLeads()
    {
        var time = new ManualTimeProvider();
        var state = new ReplicatedState(new StateStore(), "n", new MeshMetrics(new MetricRegistry(time, new MetricRegistryOptions())).Log, time);
        state.Attach(new ManualRoleLog(), null);
        var asked = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        await using var care = new LivenessMonitor(
            state, new ServerNodes(_ => false), new WorkloadChecks(), new FleetPace(() => state.View.Catalog, time),
            () => new HashSet<string>(), Ask, LivenessMonitor.DeadAfter, new CheckReporter(state, NullLogger<CheckReporter>.Instance),
            time, NullLogger<LivenessMonitor>.Instance);

        care.Start();

        await asked.Task.WaitAsync(Eventually.DefaultTimeout, TestContext.Current.CancellationToken);

        Task<IReadOnlySet<ProxyKey>?> Ask(CancellationToken cancellationToken)
        {
            asked.TrySetResult();
            return Task.FromResult<IReadOnlySet<ProxyKey>?>(new HashSet<ProxyKey>());
        }
    }
}
