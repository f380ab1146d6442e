using Konsul.Mesh.Api.Features.HealthChecks;
using Konsul.Mesh.Api.Features.Registration;
using Konsul.Mesh.Api.Features.Workloads;
using Konsul.Mesh.Model.Catalog;
using Konsul.Mesh.Server.Features.Liveness;
using Konsul.Mesh.State;
using Konsul.Mesh.State.Catalog;
using Konsul.Mesh.State.Commands;
using Konsul.Mesh.TestKit;

namespace Konsul.Mesh.Server.Tests.Features.Liveness;

public sealed class WorkloadLivenessTests
{
    private readonly ManualTimeProvider _time = new();
    private readonly StateStore _store = new();
    private ulong _index;

    [Theory]
    [InlineData("heard", 4, "Passing")]
    [InlineData("heard", 5, "Critical")]
    [InlineData("heard", 299, "Critical")]
    [InlineData("heard", 302, "gone")]
    [InlineData("new leader", 17, "Passing")]
    [InlineData("new leader", 18, "Critical")]
    [InlineData("new leader", 302, "gone")]
    [InlineData("new leader of many", 77, "Passing")]
    [InlineData("new leader of many", 78, "Critical")]
    [InlineData("partition", 3599, "Critical")]
    [InlineData("partition", 3600 + 298, "Critical")]
    [InlineData("partition", 3600 + 302, "gone")]
    [InlineData("maintenance", 1799, "Critical")]
    [InlineData("maintenance", 1802, "gone")]
    [InlineData("released proxy", 1799, "Critical")]
    [InlineData("released proxy", 1802, "gone")]
    public void Evaluate_AfterSilence_TurnsCriticalThenReapsInstanceAndNode(string situation, int seconds, string expected)
    {
        var service = new ServiceInstance { Node = "pod", Id = "shop", Name = "shop", Address = "127.0.0.1" };
        var check = new HealthCheck
        {
            Node = "pod",
            CheckId = "konsul-app:shop",
            Name = "app",
            ServiceId = "shop",
            Type = CheckKind.Ttl,
            Status = CheckStatus.Passing,
            Definition = new()
            {
                Ttl = WorkloadChecks.MonitoredTtl,
                DeregisterCriticalServiceAfter = TimeSpan.FromMinutes(situation == "released proxy" ? 30 : 0),
            },
        };
        Apply(new Register
        {
            Node = WorkloadPlacement.NodeFor(_store.View.Catalog, [service], "dc1")!,
            Services = [service],
            Checks = situation == "maintenance" ? [check, MaintenanceCheck.Of("pod", "shop", "")] : [check],
        });

        // One silent workload of seven is 14%. In the partition, a second one is silent for an hour.
        var others = Enumerable.Range(0, 6).Select(i => check with { Node = $"other-{i}" }).ToList();
        foreach (var other in others)
        {
            var node = WorkloadPlacement.NewNode(other.Node, "127.0.0.1", "dc1");
            Apply(new Register { Node = node, Services = [service with { Node = node.Name }], Checks = [other] });
        }

        var liveness = new WorkloadLiveness(new WorkloadChecks(), _time);

        var (isNewLeader, previous) = (situation.StartsWith("new leader", StringComparison.Ordinal), new HashSet<ProxyKey>());
        var grace = TimeSpan.FromSeconds(situation == "new leader of many" ? 60 : 0);
        for (var second = 0; second <= seconds; second++, _time.Advance(TimeSpan.FromSeconds(1)))
        {
            HashSet<ProxyKey> heard = second == 0 && !isNewLeader ? [Heartbeats.KeyOf(check)] : [];
            heard.UnionWith(others.Skip(situation == "partition" && second < 3600 ? 1 : 0).Select(Heartbeats.KeyOf));
            previous = previous.SetEquals(heard) ? previous : heard;
            var (critical, reaped) = liveness.Evaluate(_store.View.Catalog, previous, grace);
            Apply(new Batch { Commands = [new UpdateChecks { Updates = [.. critical] }, .. reaped, .. liveness.EmptyNodes(_store.View.Catalog)] });
        }

        var catalog = _store.View.Catalog;
        Assert.Equal(expected, catalog.Node("pod") is null ? "gone" : catalog.Check("pod", check.CheckId)?.Status.ToString());
    }

    private void Apply(Command command) => Assert.True(_store.Apply(++_index, CommandCodec.Encode(command)).Success);
}
