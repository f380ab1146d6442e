using System.Text.Json;
using Konsul.Mesh.Cli.Tests;
using Konsul.Mesh.Etcd.Client;
using Konsul.Mesh.Server.Configuration;
using Konsul.Mesh.TestKit;
using Konsul.Mesh.TestKit.Processes;

namespace Konsul.Mesh.Server.Tests.Functional;

/// <summary><c>konsulctl config apply</c> of more than one write holds, against a whole server.</summary>
public sealed class LargeApplyTests
{
    private const string Warning = "several sets, not atomically";
    private const int LogLimit = 100_000;

    [Fact]
    public async Task Apply_MoreEntriesThanASetHolds_WritesWhatOthersDependOnFirst()
    {
        await using var server = await TestServer.StartAsync();
        var services = Enumerable.Range(0, 1100).ToList();
        var routers = services.Select(i =>
            $$$"""{"Kind":"service-router","Name":"s{{{i}}}","Routes":[{"Destination":{"Service":"s0"}}]}""");
        var defaults = services.Select(i => $$"""{"Kind":"service-defaults","Name":"s{{i}}","Protocol":"http"}""");

        var run = await ApplyAsync(server, routers.Concat(defaults));

        Assert.True(run.Code == 0, run.Error);
        Assert.Equal([1024, 1024, 152], await EntriesPerWriteAsync(server, "service-defaults", "service-router"));
    }

    [Fact]
    public async Task Apply_FitsARequestButNotARaftEntry_IsHalved()
    {
        await using var server = await TestServer.StartAsync(
            change: s => s with { TuneLog = o => o with { MaxProposalBytes = LogLimit } });
        await AssertIsHalvedAsync(server);
    }

    [Fact]
    public async Task Apply_FitsARequestButNotAnEtcdEntry_IsHalved()
    {
        await using var etcd = await LocalEtcd.StartAsync("--max-request-bytes", $"{LogLimit}");
        var log = new EtcdSettings(new EtcdConnectionOptions { Endpoints = [etcd.Address] }, "/konsul/dc1/");
        await using var server = await TestServer.StartAsync(change: s => s with { Etcd = log });
        await AssertIsHalvedAsync(server);
    }

    /// <summary>The entries have about one and a half times the log's limit.</summary>
    private static async Task AssertIsHalvedAsync(TestServer server)
    {
        var note = new string('x', 400);
        var entries = Enumerable.Range(0, 256).Select(i => $"Kind: service-defaults\nName: s{i}\nMeta:\n  note: {note}");

        var run = await ApplyAsync(server, entries);

        Assert.True(run.Code == 0, run.Error);
        Assert.Contains(Warning, run.Error, StringComparison.Ordinal);
        Assert.Equal([128, 128], await EntriesPerWriteAsync(server, "service-defaults"));
    }

    private static async Task<CliRun> ApplyAsync(TestServer server, IEnumerable<string> entries)
    {
        using var folder = new TemporaryFolder();
        await File.WriteAllTextAsync(folder.File("entries.yaml"), string.Join("\n---\n", entries));
        return await CliRun.OfAsync(["--address", $"127.0.0.1:{server.Server.HttpPort}", "config", "apply", folder.File("entries.yaml")]);
    }

    /// <summary>The entries of one write have the same index.</summary>
    private static async Task<List<int>> EntriesPerWriteAsync(TestServer server, params string[] kinds)
    {
        var stored = new List<JsonElement>();
        foreach (var kind in kinds)
            stored.AddRange((await server.GetAsync($"/v1/config/{kind}")).Json.EnumerateArray());
        var writes = stored.CountBy(entry => entry.GetProperty("ModifyIndex").GetUInt64());
        return [.. writes.OrderBy(write => write.Key).Select(write => write.Value)];
    }
}
