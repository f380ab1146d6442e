using Konsul.Mesh.Api.Replication;
using Konsul.Mesh.Hosting.Admin;
using Konsul.Mesh.Server.Replication;
using Konsul.Mesh.State;
using Konsul.Mesh.Telemetry.Families;
using Konsul.Mesh.Telemetry.Metrics;
using Konsul.Mesh.TestKit;
using Microsoft.Extensions.Logging.Abstractions;

namespace Konsul.Mesh.Server.Tests;

public sealed class StalenessMonitorTests
{
    [Theory]
    [InlineData(0, true)]
    [InlineData(10, false)]
    public async Task Follower_WhoseBarrierHangs_IsStaleOnlyWhileItHearsTheLeader(int silentSeconds, bool isStale)
    {
        var time = new ManualTimeProvider();
        var log = new ManualRoleLog { Barrier = new TaskCompletionSource<ulong>().Task };
        log.Status = log.Status with { Leader = "2", SinceLeaderContact = TimeSpan.FromSeconds(silentSeconds) };
        var state = new ReplicatedState(new StateStore(), "n", new MeshMetrics(new MetricRegistry(time)).Log, time);
        state.Attach(log, null);
        var monitor = new StalenessMonitor(state, new Readiness(), NullLogger.Instance);

        for (var round = 0; round < 10; round++)
            await monitor.CheckAsync(default);

        Assert.Equal((isStale, false), (monitor.IsStale, monitor.IsCurrent));
    }
}
