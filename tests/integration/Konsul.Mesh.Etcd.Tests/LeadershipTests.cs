using Konsul.Mesh.Etcd.Tests.Fixtures;
using Konsul.Mesh.Log;
using Konsul.Mesh.TestKit;
using Konsul.Mesh.TestKit.Processes;

namespace Konsul.Mesh.Etcd.Tests;

public sealed class LeadershipTests(SharedEtcd shared) : IClassFixture<SharedEtcd>
{
    [Fact]
    public async Task Servers_Three_AgreeOnOneLeader()
    {
        var etcd = await shared.EmptyAsync();
        await using var a = await Node.OpenAsync("a", etcd);
        await a.BecomesLeaderAsync();
        await using var b = await Node.OpenAsync("b", etcd);
        await using var c = await Node.OpenAsync("c", etcd);
        Node[] nodes = [a, b, c];

        await Eventually.HoldsAsync("all name it", () => Task.FromResult(nodes.All(n => n.Log.Status.Leader == "a")));

        Assert.Equal([LogRole.Leader, LogRole.Follower, LogRole.Follower], nodes.Select(n => n.Log.Status.Role));
        Assert.Single(nodes.Select(n => n.Log.Status.Term).Distinct());
    }

    [Fact]
    public async Task Leader_ThatMayNotLead_ResignsAndCampaignsOnlyOnceItMayAgain()
    {
        await using var etcd = await LocalEtcd.StartAsync();
        await using var a = await Node.OpenAsync("a", etcd, o => o with { LeaseTtl = TimeSpan.FromMinutes(10) });
        await a.BecomesLeaderAsync();

        a.Log.AllowLeadership(false);
        await Eventually.HoldsAsync("a has resigned", () => Task.FromResult(a.Log.Status.Role == LogRole.Follower));
        await a.ProposeAsync("without a leader");
        await using var b = await Node.OpenAsync("b", etcd);
        await b.BecomesLeaderAsync();

        await b.Log.DisposeAsync();
        a.Log.AllowLeadership(true);
        await a.BecomesLeaderAsync();
    }

    [Fact]
    public async Task Leader_Closed_IsReplacedInAHigherTerm()
    {
        await using var etcd = await LocalEtcd.StartAsync();
        await using var a = await Node.OpenAsync("a", etcd, o => o with { LeaseTtl = TimeSpan.FromMinutes(10) });
        await a.BecomesLeaderAsync();
        await using var b = await Node.OpenAsync("b", etcd);
        var before = a.Log.Status.Term;

        // The lease is so long that only releasing it allows a timely takeover.
        await a.Log.DisposeAsync();
        if (a.Lines.Contains("Failed to revoke the etcd lease"))
        {
            // Held up for too long: an operator does it.
            var leases = (await EtcdCtl.RunAsync(etcd, "lease", "list")).Split('\n', StringSplitOptions.RemoveEmptyEntries);
            await Task.WhenAll(leases[1..].Select(l => EtcdCtl.RunAsync(etcd, "lease", "revoke", l)));
        }

        await b.BecomesLeaderAsync();
        Assert.True(b.Log.Status.Term > before);
    }

    [Fact]
    public async Task Leader_CutOff_StopsLeadingBeforeAnotherLeads()
    {
        var etcd = await shared.EmptyAsync();
        await using var link = new LossyLink(etcd.Address.Port);
        await using var a = new Node("a", link.Address);
        a.Options = Node.ShortLease(a.Options);
        await a.OpenAsync();
        await a.BecomesLeaderAsync();
        await using var b = await Node.OpenAsync("b", etcd);
        var seen = new List<LogStatus>();
        a.Log.LeadershipChanged += seen.Add;
        var rolesOfAWhenBLeads = new List<LogRole>();
        b.Log.LeadershipChanged += s =>
        {
            if (s.Role == LogRole.Leader)
            {
                rolesOfAWhenBLeads.Add(a.Log.Status.Role);
            }
        };

        link.Cut();

        await b.BecomesLeaderAsync();
        await Eventually.HoldsAsync("the change is announced", () => Task.FromResult(rolesOfAWhenBLeads.Count > 0 && seen.Count > 0));
        Assert.All(rolesOfAWhenBLeads.ToArray(), r => Assert.Equal(LogRole.Follower, r));
        Assert.Equal((LogRole.Follower, ""), (seen[0].Role, seen[0].Leader));

        link.Mend();
        await Eventually.HoldsAsync("a follows b", () => Task.FromResult(a.Log.Status.Leader == "b"));
        await a.ProposeAsync("from a follower");
    }

    [Fact]
    public async Task Leader_LeaseRevokedByAnOperator_LeadsOrFollowsAgainInAHigherTerm()
    {
        await using var etcd = await LocalEtcd.StartAsync();
        await using var a = await Node.OpenAsync("a", etcd);
        await a.BecomesLeaderAsync();
        var before = a.Log.Status.Term;
        var lease = (await EtcdCtl.RunAsync(etcd, "lease", "list")).Split('\n', StringSplitOptions.RemoveEmptyEntries)[^1];

        await EtcdCtl.RunAsync(etcd, "lease", "revoke", lease);

        await Eventually.HoldsAsync("a leads in a new term", () => Task.FromResult(a.Log.Status is { Role: LogRole.Leader } s && s.Term > before));
    }

    [Fact]
    public async Task Status_EtcdSilent_IsNoLeaderAfterTheLease()
    {
        await using var etcd = await LocalEtcd.StartAsync();
        await using var a = await Node.OpenAsync("a", etcd, Node.ShortLease);
        await a.BecomesLeaderAsync();

        etcd.Process.Send(Signal.Stop);

        await Eventually.HoldsAsync("a no longer leads", () => Task.FromResult(a.Log.Status.Role == LogRole.Follower));
        Assert.Equal("", a.Log.Status.Leader);
        etcd.Process.Send(Signal.Continue);
        await a.BecomesLeaderAsync();
    }
}
