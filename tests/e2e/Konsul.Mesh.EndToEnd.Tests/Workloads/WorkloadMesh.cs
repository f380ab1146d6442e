using Konsul.Mesh.TestKit.Neighbors;
using Konsul.Mesh.TestKit.Processes;

namespace Konsul.Mesh.EndToEnd.Tests.Workloads;

/// <summary>Real proxies on one route with every protection on, which are checked against HAProxy.</summary>
internal sealed class WorkloadMesh(NeighborMesh mesh, bool hasTls, ITestOutputHelper output) : IAsyncDisposable
{
    /// <summary>Above anything that a workload reaches. A limit that works as configured may fail calls.</summary>
    private const int Generous = 100_000;

    private static readonly string[] HttpServices = ["http", "grpc"];

    public static async Task<WorkloadMesh> StartAsync(NeighborRoute route, int sidecarMebibytes, ITestOutputHelper output)
    {
        Assert.SkipUnless(ProxyLauncher.IsAvailable, ProxyLauncher.Unavailable);
        Assert.SkipWhen(Programs.Find("haproxy") is null, "haproxy is not installed");
        var hasTls = route == NeighborRoute.Ingress;
        var setup = new NeighborSetup(route)
        {
            App = WorkloadApp.HandleAsync,
            SidecarLimits = ProxyLimits.Of(sidecarMebibytes),
            GatewayLimits = ProxyLimits.Of(sidecarMebibytes),
            HasIngressTls = hasTls,
            Configure = ProtectAsync,
        };
        return new WorkloadMesh(await NeighborMesh.StartAsync(setup, ports => ProbeAsync(ports, hasTls)), hasTls, output);
    }

    /// <returns>Null if a small call of each protocol succeeds, and otherwise why not.</returns>
    public static async Task<string?> ProbeAsync(NeighborPorts ports, bool hasTls)
    {
        foreach (var protocol in Enum.GetValues<WorkloadProtocol>())
        {
            using var limit = new CancellationTokenSource(TimeSpan.FromSeconds(5));
            using var client = new WorkloadClient(new Workload(protocol, CallKind.Small, Clients: 1, Arrival.Burst), ports, hasTls);
            if (await Record.ExceptionAsync(() => client.SmallCallAsync(limit.Token)) is { } failure)
            {
                return $"{protocol}: {failure.Message}";
            }
        }

        return null;
    }

    /// <summary>
    /// Sends a workload through the mesh. HAProxy is asked only about one that loses calls, which saves half of the time.
    /// </summary>
    /// <param name="isBeyondTheRange">Whether its own calls may fail, so that only those beside it count.</param>
    /// <returns>What went wrong; empty if nothing did.</returns>
    public async Task<string[]> FindFaultsAsync(Workload workload, bool isBeyondTheRange = false)
    {
        var watches = mesh.Proxies.Select(each => new MemoryWatch(each.Proxy, each.Limits.MebibytesFor(["sidecar"])!.Value)).ToArray();
        var running = WorkloadRun.RunAsync(workload, mesh.Ports, hasTls);
        await Task.WhenAll(watches.Select(watch => watch.WatchAsync(running)));
        var result = await running;
        output.WriteLine($"{workload}: {result}; {string.Join("; ", watches.Where(watch => watch.WasBusy))}");

        var counted = isBeyondTheRange ? WorkloadRun.SmallCall : "";
        var lostCalls = Array.FindAll(result.Lost, line => line.Contains(counted, StringComparison.Ordinal));
        if (lostCalls.Length > 0 && await HaProxyOracle.RunAsync(workload, hasTls) is { Lost: [var lostThere, ..] })
        {
            output.WriteLine($"HAProxy loses calls too, so these do not count: {lostThere}");
            lostCalls = [];
        }

        return [.. lostCalls.Concat(watches.SelectMany(watch => watch.FindFaults())).Select(fault => $"{workload}: {fault}")];
    }

    public ValueTask DisposeAsync() => mesh.DisposeAsync();

    /// <summary>Outlier detection, the retry budget and the defenses against floods are on by default.</summary>
    private static async Task ProtectAsync(ServerProcess server)
    {
        var limits = new
        {
            MaxConnections = Generous,
            MaxPendingRequests = Generous,
            MaxConcurrentRequests = Generous,
            AdaptiveConcurrency = true,
        };
        var upstreams = new { Defaults = new { Limits = limits } };
        await server.PutAsync("/v1/config", new { Kind = "service-defaults", Name = "web", UpstreamConfig = upstreams });
        await server.PutAsync("/v1/config", new { Kind = "proxy-defaults", Name = "global", ConcurrencyLimit = "auto" });
        foreach (var service in HttpServices)
        {
            var permissions = new[] { new { Action = "allow", HTTP = new { PathPrefix = "/" } } };
            var sources = new[] { new { Name = "*", Permissions = permissions } };
            await server.PutAsync("/v1/config", new { Kind = "service-intentions", Name = service, Sources = sources });

            var perCaller = new { Name = "per-caller", Key = (string[])["source-service"], Limit = Generous, Window = "1s" };
            await server.PutAsync("/v1/config", new { Kind = "rate-limit", Name = service, Limits = new[] { perCaller } });
        }
    }
}
