using System.Globalization;
using Konsul.Mesh.TestKit;
using Konsul.Mesh.TestKit.Apps;
using Konsul.Mesh.TestKit.Processes;

namespace Konsul.Mesh.EndToEnd.Tests.Smoke;

/// <summary>The proxies of all suites must find the memory limit that they are given, or the suites would test another path.</summary>
public sealed class MemoryLimitTests(SharedServer shared) : IClassFixture<SharedServer>, IAsyncDisposable
{
    private const string Budget = "konsul_proxy_buffer_budget_bytes ";

    private readonly MeshHarness _mesh = shared.CreateMesh();

    public ValueTask DisposeAsync() => _mesh.DisposeAsync();

    [Fact]
    public async Task Proxies_UnderTheChartsLimits_HaveBudgetsThatFitThem()
    {
        Assert.SkipUnless(ProxyLauncher.IsAvailable, ProxyLauncher.Unavailable);
        _mesh.Limits = ProxyLimits.Chart;
        var app = _mesh.Keep(await FakeApp.SayingAsync("api"));

        var sidecar = await _mesh.AddSidecarAsync("api", "api", app.Port);
        var gateway = await _mesh.AddGatewayAsync("mesh", "border");

        // A budget is two thirds of what other processes leave of the limit.
        var forJit = ProxyLauncher.UsesJit(Path.Combine(Programs.Folder, "konsul-proxy")) ? ProxyLimits.JitMebibytes : 0;
        Assert.InRange(await BudgetMebibytesAsync(sidecar), ProxyLimits.SidecarMebibytes / 4, ProxyLimits.SidecarMebibytes + forJit);
        Assert.InRange(await BudgetMebibytesAsync(gateway), ProxyLimits.GatewayMebibytes / 2, ProxyLimits.GatewayMebibytes + forJit);
    }

    private static async Task<double> BudgetMebibytesAsync(SidecarProcess proxy)
    {
        var bytes = 0.0;
        await Eventually.HoldsAsync($"{proxy.Process.Name} reports a budget", async () =>
        {
            var lines = (await proxy.Admin.GetStringAsync("/metrics")).Split('\n');
            var sample = Array.Find(lines, line => line.StartsWith(Budget, StringComparison.Ordinal));
            bytes = sample is null ? 0 : double.Parse(sample[Budget.Length..], CultureInfo.InvariantCulture);
            return bytes > 0;
        });
        return bytes / (1 << 20);
    }
}
