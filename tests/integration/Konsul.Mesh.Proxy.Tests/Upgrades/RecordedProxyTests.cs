using System.Globalization;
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

/// <summary>Without a server, the sidecar and the agent serve the data that eng/record-release.sh recorded from each release.</summary>
public sealed partial class RecordedProxyTests
{
    private readonly string _noServer = $"127.0.0.1:{FreePorts.Next()}";

    [Theory]
    [InlineData(PreviousRelease.First)]
    [InlineData(PreviousRelease.Second)]
    public async Task SidecarCache_WithoutAServer_ServesMtlsAndPolicies(string commit)
    {
        using var recording = new Recording(commit, "sidecar");
        await using var app = await FakeApp.SayingAsync(RecordedSidecar.Service);
        var (cache, inbound, upstream) = (recording.PathOf("cache"), FreePorts.Next(), FreePorts.Next());
        var moved = MovePorts(commit, cache, (uint)app.Port, (uint)inbound, (uint)upstream);
        var dump = recording.Manifest.Dump
            .Select(line => Port().Replace(line, port => $"{moved[uint.Parse(port.Value, CultureInfo.InvariantCulture)]}")).ToHashSet();
        using var admin = new HttpClient { BaseAddress = new Uri($"http://127.0.0.1:{FreePorts.Next()}") };
        string[] options =
        [
            "sidecar", "--server", _noServer, "--admin-addr", admin.BaseAddress.Authority, "--agent-addr", "127.0.0.1:0",
            .. RecordedSidecar.Options(commit, cache, app.Port, inbound, upstream),
        ];

        await using var program = new InProcessProgram(ProxySchema.Create(), options, recording.Time, async context =>
        {
            await using var sidecar = new SidecarHost(context, SidecarOptions.From(context.Values));
            return await sidecar.RunAsync();
        });
        await program.WaitUntilReadyAsync(admin, "/ready");

        await RecordedSidecar.AssertCallsAsync(upstream, recording.Manifest.Calls);
        ApiDump.AssertContains(dump, await SampleSidecar.DumpAsync(admin));
    }

    [Theory]
    [InlineData(PreviousRelease.Second)]
    public async Task AgentDirectory_WithoutAServer_ServesCatalogCacheAndQueue(string commit)
    {
        using var recording = new Recording(commit, "agent");
        var (cache, port) = (recording.PathOf("cache"), FreePorts.Next());
        var options = SampleAgent.Options(cache, _noServer, port);

        await using var program = new InProcessProgram(AgentSchema.Create(), options, recording.Time, async context =>
        {
            await using var host = new NodeAgentHost(context, new(context.Values, []), cache, values => new(values, []));
            return await host.RunAsync();
        });
        using var agent = await SampleAgent.ConnectAsync(port, program.ThrowIfEnded);

        await SampleAgent.AssertOpenedAsync(agent, recording.Manifest.Dump);
    }

    /// <summary>The recorded ports may be taken, so this replaces them in the cache.</summary>
    /// <returns>The new ports by the recorded ones.</returns>
    private static Dictionary<uint, uint> MovePorts(string commit, string directory, uint app, uint inbound, uint upstream)
    {
        var node = new ProxyNode { ProxyId = $"{RecordedSidecar.Service}-sidecar-proxy", Node = RecordedSidecar.NodeOf(commit) };
        var cache = new SnapshotCache(directory, node);
        var (types, problem, _) = cache.Read();
        Assert.True(types is not null, problem);
        Dictionary<uint, uint> moved = [];
        foreach (var resource in types.Where(type => type.Type == ResourceType.Listener).SelectMany(type => type.Resources))
        {
            var listener = Listener.Parser.ParseFrom(resource.Body);
            listener.Port = moved[listener.Port] = listener.Inbound is null ? upstream : inbound;
            if (listener.Inbound is { } side)
                side.LocalPort = moved[side.LocalPort] = app;
            resource.Body = listener.ToByteString();
        }

        foreach (var resource in types.Where(type => type.Type == ResourceType.Endpoints).SelectMany(type => type.Resources))
        {
            var endpoints = Endpoints.Parser.ParseFrom(resource.Body);
            foreach (var endpoint in endpoints.Endpoints_)
                endpoint.Port = moved[endpoint.Port];
            resource.Body = endpoints.ToByteString();
        }

        Assert.Null(cache.Write(types));
        return moved;
    }

    [GeneratedRegex(@"(?<=\.(port|localPort) = )[1-9]\d*$")]
    private static partial Regex Port();
}
