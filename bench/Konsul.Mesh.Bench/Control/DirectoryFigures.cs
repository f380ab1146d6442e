using Konsul.Mesh.Bench.Pairs;
using Konsul.Mesh.Bench.Parts;
using Konsul.Mesh.Bench.Processes;
using Konsul.Mesh.Bench.Report;
using Konsul.Mesh.TestKit;

namespace Konsul.Mesh.Bench.Control;

/// <summary>One konsul-proxy in transparent mode that calls three services, in a small and in a large namespace.</summary>
internal sealed class DirectoryFigures(PartRun run, SimulatedMesh mesh, int appPort, CancellationToken cancel)
{
    private const int Few = 100;
    private const int Many = 5000;
    private const int ChangesPerWindow = 40;

    private static readonly string[] Called = ["api-a", "api-b", "api-c"];

    /// <summary>Longer than a change may be delayed, and a multiple of the proxy's periodic work.</summary>
    private static readonly TimeSpan Window = TimeSpan.FromSeconds(10);

    private int _instance = SimulatedMesh.InstancesPerService;

    public static async Task<IReadOnlyList<FigureRow>> RunAsync(PartRun run, CancellationToken cancel)
    {
        using var mesh = new SimulatedMesh(0) { Api = run.Server.Api };
        await using var app = await NginxApp.StartAsync(run.Folder, run.Time, cancel);
        return await new DirectoryFigures(run, mesh, app.Port, cancel).MeasureAsync();
    }

    private async Task<IReadOnlyList<FigureRow>> MeasureAsync()
    {
        await mesh.SetDefaultsAsync(cancel, "direct");
        await mesh.SetIntentionsAsync("*", ["web"], "allow", cancel);
        var capture = new { OutboundListenerPort = FreePorts.Next() };
        await mesh.ConfigureAsync(
            new { Kind = "service-defaults", Name = "web", Mode = "transparent", TransparentProxy = capture }, cancel);
        await using var first = (await StartAsync(Called[0], Called[0], FreePorts.Next())).Process;
        await using var second = (await StartAsync(Called[1], Called[1], FreePorts.Next())).Process;
        await using var third = (await StartAsync(Called[2], Called[2], FreePorts.Next())).Process;
        var (few, many) = (await MeasureAsync(0, Few), await MeasureAsync(Few, Many));
        const string Memory = "private memory of a transparent sidecar", Cpu = "its CPU for an instance that it never calls";
        return
        [
            new($"{Memory}, {Few} services", "MB", Spread.Of([few.Megabytes]), null),
            new($"{Memory}, {Many} services", "MB", Spread.Of([many.Megabytes]), null),
            new($"{Memory}, {Many} relative to {Few}", "", Spread.Of([many.Megabytes / few.Megabytes]), "< 1.25"),
            new($"{Cpu}, {Few} services", "ms", few.Cpu, null),
            new($"{Cpu}, {Many} services", "ms", many.Cpu, null),

            // A cost that is lost in the idle noise gives no ratio.
            .. few.Cpu.Median > 0 && many.Cpu.Median > 0
                ? [new($"{Cpu}, {Many} relative to {Few}", "", Spread.Of([many.Cpu.Median / few.Cpu.Median]), "< 2")]
                : Array.Empty<FigureRow>(),
        ];
    }

    /// <summary>Idle windows alternate with windows of changes, each pushed by itself.</summary>
    private async Task<(double Megabytes, Spread Cpu)> MeasureAsync(int registered, int services)
    {
        await mesh.RegisterAsync(Enumerable.Range(registered, services - registered), 2, cancel);
        var outbound = FreePorts.Next();
        var web = await StartAsync("web", $"web-{services}", outbound);
        await using var process = web.Process;
        foreach (var service in Called)
            await Poll.UntilAsync($"a call to {service}", _ => CallAsync(outbound, service), 3 * Window, run.Time, cancel);

        await CpuAsync(process.Id, hasChange: true);
        List<double> costs = [];
        while (costs.Count < Math.Min(run.Options.Changes, 3))
            costs.Add((await CpuAsync(process.Id, hasChange: true) - await CpuAsync(process.Id, hasChange: false)) / ChangesPerWindow);
        var megabytes = ProcStat.PrivateBytes(process.Id) / 1e6;

        // Last, because this page decodes every service.
        var clusters = await Http.Client.GetStringAsync(new Uri($"http://127.0.0.1:{web.AdminPort}/clusters"), cancel);
        return clusters.Contains(SimulatedMesh.InstanceOf(ChangesPerWindow - 1, _instance).Address!, StringComparison.Ordinal)
            && clusters.Contains(SimulatedMesh.NameOf(services - 1), StringComparison.Ordinal)
                ? (megabytes, Spread.Of(costs))
                : throw new BenchException("the sidecar does not hold every service and change");
    }

    /// <returns>Milliseconds in one window.</returns>
    private async Task<double> CpuAsync(int process, bool hasChange)
    {
        var (before, window) = (ProcStat.CpuMicroseconds(process), Task.Delay(Window, run.Time, cancel));
        _instance += hasChange ? 1 : 0;
        for (var i = 0; hasChange && i < ChangesPerWindow; i++)
        {
            await mesh.RegisterAsync([i], 1, cancel, first: _instance);
            await Task.Delay(Window / 2 / ChangesPerWindow, run.Time, cancel);
        }

        await window;
        return (ProcStat.CpuMicroseconds(process) - before) / 1e3;
    }

    /// <summary>By Host header, which loads a service as a captured connection does and needs no packet filter.</summary>
    private async Task<string?> CallAsync(int outbound, string service)
    {
        using var request = new HttpRequestMessage(HttpMethod.Get, $"http://127.0.0.1:{outbound}{Body.Api.Path}");
        request.Headers.Host = service;
        using var response = await Http.Client.SendAsync(request, cancel);
        return response.IsSuccessStatusCode ? null : $"{(int)response.StatusCode} {await response.Content.ReadAsStringAsync(cancel)}";
    }

    private Task<KonsulSidecar> StartAsync(string service, string name, int outbound) => KonsulSidecar.StartAsync(
        run.Options.KonsulBin, run.Folder, name, run.Server,
        ["--service", $"{SimulatedMesh.Namespace}/{service}", "--service-port", $"{appPort}", "--outbound-addr", $"127.0.0.1:{outbound}"],
        run.Time, cancel);
}
