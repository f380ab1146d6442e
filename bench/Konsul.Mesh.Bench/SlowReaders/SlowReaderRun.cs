using System.Net;
using System.Text.Json.Nodes;
using Konsul.Mesh.Bench.Load;
using Konsul.Mesh.Bench.Pairs;
using Konsul.Mesh.Bench.Parts;
using Konsul.Mesh.TestKit;

namespace Konsul.Mesh.Bench.SlowReaders;

/// <summary>Runs one case through two new proxies. Services are named after the case, so several cases can share a server.</summary>
internal sealed class SlowReaderRun(PartRun run, SlowReaderCase test)
{
    private const string LongTimeout = "2m";

    private static readonly TimeSpan SampleInterval = TimeSpan.FromMilliseconds(20);

    /// <summary>A proxy can also die of the cleanup after its clients have failed.</summary>
    private static readonly TimeSpan CleanupTime = TimeSpan.FromSeconds(3);

    private static readonly IPAddress OtherClient = IPAddress.Parse("127.0.0.2");

    private readonly int _appPort = FreePorts.Next();
    private readonly int _entryPort = FreePorts.Next();
    private readonly int _otherEntryPort = FreePorts.Next();

    /// <summary>The limit of each proxy; null for none.</summary>
    public required int? Mebibytes { get; init; }

    /// <summary>Whether the proxies wait longer for connections and handshakes than they do by default.</summary>
    public bool HasLongTimeouts { get; init; }

    /// <summary>Where the called sidecar and the gateway listen.</summary>
    public string PeerAddress { get; init; } = "127.0.0.1";

    private string Suffix => $"{test.Name}-{Mebibytes ?? 0}";

    private string Callee => $"api-{Suffix}";

    private string Caller => $"web-{Suffix}";

    private string OtherCallee => $"other-{Suffix}";

    /// <summary>A sidecar tells its app's calls apart by their destination.</summary>
    private bool HasOtherCallee => !test.IsIngress;

    private string[] TimeoutOptions => HasLongTimeouts ? ["--handshake-timeout", LongTimeout] : [];

    private string[] Upstreams =>
    [
        "--upstream", $"{Callee}:{_entryPort}",
        .. HasOtherCallee ? (string[])["--upstream", $"{OtherCallee}:{_otherEntryPort}"] : [],
    ];

    public async Task<SlowReaderResult> MeasureAsync(CancellationToken cancel)
    {
        var load = new LateTransfers(test.IsClientHttp2, isAppHttp2: test.Protocol == "http2", run.Options.TransferMebibytes, run.Time)
        {
            HasClientPerTransfer = test.HasClientPerTransfer,
            ConnectsFirst = test.ConnectsFirst,
            IsWarm = test.IsWarm,
        };
        foreach (var service in HasLongTimeouts ? (string[])[Callee, OtherCallee] : [])
        {
            var resolver = new JsonObject { ["Kind"] = "service-resolver", ["Name"] = service, ["ConnectTimeout"] = LongTimeout };
            await run.Server.PutAsync("config", resolver, cancel);
        }

        await using var app = await load.StartAppAsync(_appPort, cancel);
        await using var destination = await StartSidecarAsync(Callee, _appPort, [], cancel);
        await using var other = HasOtherCallee ? await StartSidecarAsync(OtherCallee, _appPort, [], cancel) : null;
        await using var source = test.IsIngress
            ? await StartIngressAsync(cancel)
            : await StartSidecarAsync(Caller, FreePorts.Next(), Upstreams, cancel);
        var entry = new Uri($"{(test.IsClientTls ? "https" : "http")}://{(test.IsIngress ? PeerAddress : "127.0.0.1")}:{_entryPort}");
        var otherEntry = HasOtherCallee ? new UriBuilder(entry) { Port = _otherEntryPort }.Uri : entry;
        await load.WaitForRouteAsync(entry, cancel);
        await load.WaitForRouteAsync(otherEntry, cancel);

        var start = run.Time.GetTimestamp();
        var transfers = load.RunAsync(entry, test.Count, test.IsUpload, cancel);
        var smallCalls = load.CallBesideAsync(otherEntry, test.IsIngress ? OtherClient : null, transfers, cancel);
        var sameFlow = load.CallBesideAsync(entry, source: null, transfers, cancel);
        while (!transfers.IsCompleted)
        {
            source.Sample();
            destination.Sample();
            await Task.Delay(SampleInterval, run.Time, cancel);
        }

        var duration = run.Time.GetElapsedTime(start);
        await Task.Delay(CleanupTime, run.Time, cancel);
        var sourceUsage = await source.ReadUsageAsync(cancel);
        var destinationUsage = await destination.ReadUsageAsync(cancel);
        return new(await transfers, await smallCalls, sourceUsage, destinationUsage, duration)
        {
            SameFlow = await sameFlow,
        };
    }

    private Task<LimitedProxy> StartSidecarAsync(string service, int port, string[] more, CancellationToken cancel)
    {
        string[] role =
        [
            "--service", service, "--service-port", $"{port}", "--protocol", test.Protocol, "--inbound-addr", $"{PeerAddress}:0",
            .. test.SidecarOptions, .. TimeoutOptions, .. more,
        ];
        return LimitedProxy.StartAsync(
            run, Mebibytes, bin => KonsulSidecar.StartAsync(bin, run.Folder, service, run.Server, role, run.Time, cancel), cancel);
    }

    private async Task<LimitedProxy> StartIngressAsync(CancellationToken cancel)
    {
        var defaults = new JsonObject { ["Kind"] = "service-defaults", ["Name"] = Callee, ["Protocol"] = test.Protocol };
        await run.Server.PutAsync("config", defaults, cancel);

        var service = new JsonObject { ["Name"] = Callee };
        var listener = new JsonObject { ["Port"] = _entryPort, ["Protocol"] = test.Protocol, ["Services"] = new JsonArray(service) };
        if (test.IsClientTls)
        {
            listener["TLS"] = new JsonObject { ["Enabled"] = true };
            service["Hosts"] = new JsonArray(LateTransfers.Host);
        }

        var gateway = new JsonObject { ["Kind"] = "ingress-gateway", ["Name"] = Caller, ["Listeners"] = new JsonArray(listener) };
        await run.Server.PutAsync("config", gateway, cancel);

        string[] role = ["--kind", "ingress", "--service", Caller, "--listen", "0.0.0.0", .. TimeoutOptions];
        return await LimitedProxy.StartAsync(run, Mebibytes, StartAsync, cancel);

        Task<KonsulSidecar> StartAsync(string bin) =>
            KonsulSidecar.StartGatewayAsync(bin, run.Folder, Caller, run.Server, role, run.Time, cancel);
    }
}
