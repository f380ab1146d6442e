using System.Globalization;
using System.Text.Json;
using Xunit;

namespace Konsul.Mesh.TestKit.Processes;

/// <summary>etcd's own client, for what an operator does.</summary>
public static class EtcdCtl
{
    public const string Program = "/usr/bin/etcdctl";
    private static readonly Dictionary<string, string> Environment = new() { ["ETCDCTL_API"] = "3" };

    /// <summary>By itself it gives up after 2 s and 5 s.</summary>
    private static readonly string[] TimeoutFlags = ["--dial-timeout", "60s", "--command-timeout", "60s"];

    public static async Task<string> RunAsync(EtcdMember etcd, params string[] arguments)
    {
        await using var run = ProgramProcess.Start(
            "etcdctl", Program, [.. TimeoutFlags, "--endpoints", etcd.Endpoint, .. arguments], Environment);
        var code = await run.WaitForExitAsync(TimeSpan.FromMinutes(2));
        Assert.True(code == 0, $"etcdctl {string.Join(' ', arguments)}: {code}, {run.Output}");
        return run.Output;
    }

    /// <summary>Keys under the prefix, in order.</summary>
    public static async Task<string[]> KeysAsync(EtcdMember etcd, string prefix) =>
        (await RunAsync(etcd, "get", prefix, "--prefix", "--keys-only")).Split('\n', StringSplitOptions.RemoveEmptyEntries);

    /// <summary>All history up to now.</summary>
    public static async Task CompactAsync(EtcdMember etcd)
    {
        var status = await RunAsync(etcd, "endpoint", "status", "-w", "json");
        var revision = JsonElement.Parse(status[status.IndexOf('[', StringComparison.Ordinal)..])[0]
            .GetProperty("Status").GetProperty("header").GetProperty("revision").GetInt64();
        await RunAsync(etcd, "compact", "--physical", revision.ToString(CultureInfo.InvariantCulture));
    }
}
