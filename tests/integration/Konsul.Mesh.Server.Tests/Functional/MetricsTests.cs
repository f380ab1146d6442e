using System.Diagnostics;

namespace Konsul.Mesh.Server.Tests.Functional;

/// <summary>A server's Prometheus metrics after some activity.</summary>
public sealed class MetricsTests
{
    private static readonly string[] ClusterMetrics =
    [
        "konsul_raft_leader", "konsul_raft_leader_known", "konsul_raft_term", "konsul_raft_members", "konsul_raft_first_index",
        "konsul_raft_last_index", "konsul_raft_commit_index", "konsul_raft_applied_index", "konsul_raft_elections_total",
        "konsul_raft_leader_changes_total", "konsul_raft_proposal_duration_seconds", "konsul_raft_commit_duration_seconds",
        "konsul_raft_fsync_duration_seconds", "konsul_state_apply_duration_seconds", "konsul_raft_forwarded_total", "konsul_raft_queue",
        "konsul_raft_log_bytes", "konsul_raft_log_segments", "konsul_raft_log_oldest_age_seconds", "konsul_raft_snapshot_index",
        "konsul_raft_snapshot_size_bytes", "konsul_raft_snapshot_duration_seconds", "konsul_raft_disk_full",
        "konsul_raft_state_agreed_index", "konsul_raft_state_differing", "konsul_autopilot_healthy", "konsul_autopilot_failure_tolerance",
    ];

    [Fact]
    public async Task Page_AfterSomeWork_HasEveryClusterMetric()
    {
        await using var server = await TestServer.StartAsync();
        await server.MustPutAsync("/v1/kv/x", "1");
        await server.MustPutAsync("/v1/agent/service/register", """{"Name":"web","Port":80}""");
        await server.Server.SnapshotAsync();
        string[] expected = ["konsul_autopilot_healthy 1", .. ClusterMetrics.Select(name => $"# TYPE {name} ")];

        var page = (await server.UntilAsync("/metrics", r => expected.All(r.Text.Contains))).Text;

        Assert.Contains("konsul_raft_leader 1\n", page, StringComparison.Ordinal);
        Assert.Contains("konsul_raft_members{role=\"voter\"} 1\n", page, StringComparison.Ordinal);

        // The other write is the record of the server's security options.
        Assert.Contains("konsul_state_apply_duration_seconds_count{command=\"kv_set\"} 2\n", page, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Page_AfterSomeWork_SatisfiesPromtool()
    {
        const string Promtool = "/usr/bin/promtool";
        Assert.SkipUnless(File.Exists(Promtool), "promtool (Debian package prometheus) is not installed");
        await using var server = await TestServer.StartAsync();
        await server.MustPutAsync("/v1/kv/x", "1");
        await server.Server.SnapshotAsync();

        using var promtool = Process.Start(new ProcessStartInfo(Promtool, ["check", "metrics"])
        {
            RedirectStandardInput = true,
            RedirectStandardOutput = true,
            RedirectStandardError = true,
        })!;
        await promtool.StandardInput.WriteAsync((await server.GetAsync("/metrics")).Text);
        promtool.StandardInput.Close();
        var complaints = await promtool.StandardOutput.ReadToEndAsync() + await promtool.StandardError.ReadToEndAsync();
        await promtool.WaitForExitAsync();

        Assert.True(promtool.ExitCode == 0 && complaints.Length == 0, complaints);
    }
}
