using System.Globalization;
using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using Google.Protobuf;
using Konsul.Mesh.Proxy.NodeAgent;
using Konsul.Mesh.Proxy.NodeAgent.Configuration;
using Konsul.Mesh.Proxy.Sidecar;
using Konsul.Mesh.Proxy.Sidecar.Options;
using Konsul.Mesh.Releases;
using Konsul.Mesh.Releases.Recordings;
using Konsul.Mesh.TestKit;
using Konsul.Mesh.TestKit.Apps;
using Konsul.Mesh.Wire.Caching;
using Konsul.Mesh.Wire.V1;

namespace Konsul.Mesh.Proxy.Tests.Upgrades;

/// <summary>Without a server, the sidecar and the agent serve the data that was recorded from each release.</summary>
public sealed partial class RecordedProxyTests
{
    private readonly string _noServer = $"127.0.0.1:{FreePorts.Next()}";

    public static TheoryData<string> Commits => [.. PreviousRelease.All];

    [Theory]
    [MemberData(nameof(Commits))]
    public async Task SidecarCache_WithoutAServer_ServesMtlsAndPolicies(string commit)
    {
        using var recording = new Recording(commit, "sidecar");

        await AssertSidecarOpensAsync(commit, recording, outbound: 0);
    }

    [Theory]
    [InlineData(PreviousRelease.Third)]
    [InlineData(PreviousRelease.Fourth)]
    [InlineData(PreviousRelease.Fifth)]
    [InlineData(PreviousRelease.Sixth)]
    public async Task TransparentCache_WithoutAServer_ServesItsDirectoryAndExternalCheck(string commit)
    {
        using var recording = new Recording(commit, "transparent");
        var outbound = FreePorts.Next();
        Assert.Equal("KMR2"u8.ToArray(), File.ReadAllBytes(recording.PathOf("cache/resources.bin"))[..4]);

        await AssertSidecarOpensAsync(commit, recording, outbound, _ => SampleTransparentProxy.AssertDirectoryRoutesAsync(outbound));
    }

    [Fact]
    public async Task SidecarCache_WithAVersionOnTrial_StillHoldsItsEndpoint()
    {
        using var recording = new Recording(PreviousRelease.Sixth, "held");

        await AssertSidecarOpensAsync(PreviousRelease.Sixth, recording, outbound: 0, async admin =>
        {
            var clusters = JsonNode.Parse(await admin.GetStringAsync("/clusters?format=json"))!.AsArray();
            var shop = clusters.Single(cluster => (string?)cluster!["name"] == "held-shop.default.dc1")!;
            var endpoints = shop["endpoints"]!.AsArray().Select(endpoint => $"{endpoint!["id"]} {endpoint["health"]}");
            Assert.Equal(["held-shop/first ok", "held-shop/promoted ok", "held-shop/running held"], endpoints.Order());
        });
    }

    [Fact]
    public async Task AgentDirectory_WithConflicts_StillReportsThem()
    {
        using var recording = new Recording(PreviousRelease.Second, "conflicts");
        var port = FreePorts.Next();

        await using var program = StartAgent(recording, port);
        using var agent = await SampleAgent.ConnectAsync(port, program.ThrowIfEnded);

        Assert.Equal(["edge/queued", "edge/deleted"], await SampleConflicts.KeysAsync(agent));
        ApiDump.AssertContains(recording.Manifest.Dump, await SampleConflicts.DumpAsync(agent));
    }

    [Theory]
    [InlineData(PreviousRelease.Second)]
    [InlineData(PreviousRelease.Third)]
    [InlineData(PreviousRelease.Fourth)]
    [InlineData(PreviousRelease.Fifth)]
    [InlineData(PreviousRelease.Sixth)]
    public async Task AgentDirectory_WithoutAServer_ServesCatalogCacheAndQueue(string commit)
    {
        using var recording = new Recording(commit, "agent");
        var port = FreePorts.Next();

        await using var program = StartAgent(recording, port);
        using var agent = await SampleAgent.ConnectAsync(port, program.ThrowIfEnded);

        await SampleAgent.AssertOpenedAsync(agent, recording.Manifest.Dump);
    }

    /// <summary>The sample's TTL is one hour. Without the time of the last report, it would start again.</summary>
    [Theory]
    [InlineData(PreviousRelease.Third)]
    [InlineData(PreviousRelease.Fourth)]
    [InlineData(PreviousRelease.Fifth)]
    [InlineData(PreviousRelease.Sixth)]
    public async Task AgentDirectory_OpenedAfterTheTtl_FailsTheCheck(string commit)
    {
        using var recording = new Recording(commit, "agent", age: TimeSpan.FromHours(2));
        var port = FreePorts.Next();

        await using var program = StartAgent(recording, port);
        using var agent = await SampleAgent.ConnectAsync(port, program.ThrowIfEnded);

        await Eventually.HoldsAsync("the TTL has expired", async () =>
            (await agent.GetAsync("/v1/agent/checks")).Contains("no report for 1h", StringComparison.Ordinal));
    }

    [Theory]
    [InlineData(PreviousRelease.Fifth)]
    [InlineData(PreviousRelease.Sixth)]
    public async Task AgentJournal_OfAKilledAgent_IsReplayed(string commit)
    {
        using var recording = new Recording(commit, "journal");
        SampleJournal.AssertSnapshotLacksTheChanges(recording.PathOf("cache"));
        var port = FreePorts.Next();

        await using var program = StartAgent(recording, port);
        using var agent = await SampleAgent.ConnectAsync(port, program.ThrowIfEnded);

        var services = await SampleJournal.DumpAsync(agent);
        ApiDump.AssertContains(recording.Manifest.Dump, services);
        Assert.Contains($"/v1/agent/services .{SampleJournal.Registered}.Port = 83", services);
        Assert.DoesNotContain(services, line => line.Contains($" .{SampleJournal.Deregistered}.", StringComparison.Ordinal));
    }

    [Theory]
    [InlineData(PreviousRelease.Fifth)]
    [InlineData(PreviousRelease.Sixth)]
    public void SidecarCache_WithANamedRevision_HasTheName(string commit)
    {
        using var recording = new Recording(commit, "sidecar");

        var revisions = CacheOf(commit, recording.PathOf("cache")).Read().Revisions;

        Assert.Equal([RecordedSidecar.Revision], revisions);
    }

    private static SnapshotCache CacheOf(string commit, string directory) =>
        new(directory, new ProxyNode { ProxyId = $"{RecordedSidecar.Service}-sidecar-proxy", Node = RecordedSidecar.NodeOf(commit) });

    private InProcessProgram StartAgent(Recording recording, int port)
    {
        var cache = recording.PathOf("cache");
        return new InProcessProgram(AgentSchema.Create(), SampleAgent.Options(cache, _noServer, port), recording.Time, async context =>
        {
            await using var host = new NodeAgentHost(context, new(context.Values, []), cache, values => new(values, []));
            return await host.RunAsync();
        });
    }

    private async Task AssertSidecarOpensAsync(string commit, Recording recording, int outbound, Func<HttpClient, Task>? assertMore = null)
    {
        await using var app = await FakeApp.SayingAsync(RecordedSidecar.Service);
        var (cache, inbound, upstream) = (recording.PathOf("cache"), FreePorts.Next(), FreePorts.Next());
        var moved = MovePorts(commit, cache, (uint)app.Port, (uint)inbound, (uint)upstream);
        var dump = recording.Manifest.Dump.Select(line => Port().Replace(line, MovedPort)).ToHashSet();
        using var admin = new HttpClient { BaseAddress = new Uri($"http://127.0.0.1:{FreePorts.Next()}") };
        string[] options =
        [
            "sidecar", "--server", _noServer, "--admin-addr", admin.BaseAddress.Authority, "--agent-addr", "127.0.0.1:0",
            .. RecordedSidecar.Options(commit, cache, app.Port, inbound, upstream, outbound),
        ];

        await using var program = new InProcessProgram(ProxySchema.Create(), options, recording.Time, async context =>
        {
            await using var sidecar = new SidecarHost(context, SidecarOptions.From(context.Values));
            return await sidecar.RunAsync();
        });
        await program.WaitUntilReadyAsync(admin, "/ready");

        await RecordedSidecar.AssertCallsAsync(upstream, recording.Manifest.Calls);
        ApiDump.AssertContains(dump, await SampleSidecar.DumpAsync(admin));
        if (assertMore is not null)
            await assertMore(admin);

        string MovedPort(Match port) =>
            moved.TryGetValue(uint.Parse(port.Value, CultureInfo.InvariantCulture), out var free) ? $"{free}" : port.Value;
    }

    /// <summary>The recorded ports may be taken, so this replaces them in the cache. A service directory stays as recorded.</summary>
    /// <returns>The new ports by the recorded ones.</returns>
    private static Dictionary<uint, uint> MovePorts(string commit, string directory, uint app, uint inbound, uint upstream)
    {
        var cache = CacheOf(commit, directory);
        var recorded = cache.Read();
        var (types, problem, services) = recorded;
        Assert.True(types is not null, problem);
        Dictionary<uint, uint> moved = [];
        foreach (var resource in types.Where(type => type.Type == ResourceType.Listener).SelectMany(type => type.Resources))
        {
            var listener = Listener.Parser.ParseFrom(resource.Body);
            listener.Port = moved[listener.Port] = listener.Inbound is null ? upstream : inbound;
            if (listener.Inbound is { } side)
                side.LocalPort = moved[side.LocalPort] = app;
            if (listener.Inbound?.Capture is { } capture)
                capture.Port = moved[capture.Port] = (uint)FreePorts.Next();
            resource.Body = listener.ToByteString();
        }

        foreach (var resource in types.Where(type => type.Type == ResourceType.Endpoints).SelectMany(type => type.Resources))
        {
            var endpoints = Endpoints.Parser.ParseFrom(resource.Body);
            foreach (var endpoint in endpoints.Endpoints_)
                endpoint.Port = moved.GetValueOrDefault(endpoint.Port, endpoint.Port);
            resource.Body = endpoints.ToByteString();
        }

        Assert.Null(cache.Write(types, needsDirectory: services is not null, recorded.Revisions));
        return moved;
    }

    [GeneratedRegex(@"(?<=\.(port|localPort) = )[1-9]\d*$")]
    private static partial Regex Port();
}
