using Konsul.Mesh.Api.Replication;
using Konsul.Mesh.Log;
using Konsul.Mesh.Model.Catalog;
using Konsul.Mesh.Model.Sessions;
using Konsul.Mesh.Server.Features.Sessions;
using Konsul.Mesh.State;
using Konsul.Mesh.State.Catalog;
using Konsul.Mesh.State.Sessions;
using Konsul.Mesh.Telemetry.Families;
using Konsul.Mesh.Telemetry.Metrics;
using Konsul.Mesh.TestKit;
using Microsoft.Extensions.Logging.Abstractions;

namespace Konsul.Mesh.Server.Tests.Features.Sessions;

public sealed class DeadlineServiceTests
{
    /// <summary>
    /// Regression: the event is raised on the loop that sends heartbeats and writes, so many sessions stalled a new leader's clients.
    /// </summary>
    [Fact]
    public async Task NewLeader_SlowDeadlineSetup_DoesNotBlockTheLog()
    {
        var time = new SlowClock();
        var log = new ManualRoleLog();
        var state = StateWithASession(time);
        state.Attach(log, null);
        await using var deadlines = new DeadlineService(state, time, NullLogger<DeadlineService>.Instance);
        deadlines.Start();
        Assert.Equal(0, deadlines.Armed);

        time.Runs.Reset();
        await Task.Run(() => log.SetRole(LogRole.Leader), TestContext.Current.CancellationToken)
            .WaitAsync(Eventually.DefaultTimeout, TestContext.Current.CancellationToken);
        time.Runs.Set();

        await Eventually.HoldsAsync("the session's time is measured", () => Task.FromResult(deadlines.Armed == 1));
        log.SetRole(LogRole.Follower);
        await Eventually.HoldsAsync("nothing is measured any more", () => Task.FromResult(deadlines.Armed == 0));
    }

    private static ReplicatedState StateWithASession(TimeProvider time)
    {
        var store = new StateStore();
        store.Apply(1, CommandCodec.Encode(new Register { Node = new Node { Name = "n", Address = "10.0.0.1" } }));
        store.Apply(2, CommandCodec.Encode(new CreateSession { Session = new Session { Id = "s", Node = "n", Ttl = TimeSpan.FromMinutes(1) } }));
        return new ReplicatedState(store, "n", new MeshMetrics(new MetricRegistry(time, new MetricRegistryOptions())).Log, time);
    }

    /// <summary>Reading this clock blocks until it is released.</summary>
    private sealed class SlowClock : TimeProvider
    {
        public ManualResetEventSlim Runs { get; } = new(true);

        public override long GetTimestamp()
        {
            Runs.Wait();
            return base.GetTimestamp();
        }
    }
}
