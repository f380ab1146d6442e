using System.Runtime.InteropServices;
using Konsul.Mesh.Bench;
using Konsul.Mesh.Bench.Cluster;
using Konsul.Mesh.Bench.Control;
using Konsul.Mesh.Bench.Library;
using Konsul.Mesh.Bench.Overload;
using Konsul.Mesh.Bench.Pairs;
using Konsul.Mesh.Bench.Parts;
using Konsul.Mesh.Bench.Proxyless;
using Konsul.Mesh.Bench.Relay;
using Konsul.Mesh.Bench.Report;
using Konsul.Mesh.Bench.Restore;
using Konsul.Mesh.Bench.Rollouts;
using Konsul.Mesh.Bench.Sidecar;
using Konsul.Mesh.Bench.SlowReaders;
using Konsul.Mesh.Bench.Traffic;
using Konsul.Mesh.Bench.Wan;

if (args is [StockYarp.Command, .. var rest])
{
    await StockYarp.RunAsync(rest);
    return 0;
}

if (args is [GrpcApp.Command, .. var ports])
{
    await GrpcApp.RunAsync(ports);
    return 0;
}

if (args is [BusyApp.DotnetCommand, var port])
{
    await BusyApp.RunDotnetAsync(port);
    return 0;
}

if (args is [RelayGoals.Command, var settings])
{
    await RelayGoals.RunInNamespaceAsync(settings);
    return 0;
}

using var stop = new CancellationTokenSource();
void Stop(PosixSignalContext context)
{
    context.Cancel = true;
    stop.Cancel();
}

using var interrupt = PosixSignalRegistration.Create(PosixSignal.SIGINT, Stop);
using var terminate = PosixSignalRegistration.Create(PosixSignal.SIGTERM, Stop);
using var hangup = PosixSignalRegistration.Create(PosixSignal.SIGHUP, Stop);

try
{
    if (args is [TrafficFigures.FeedCommand, .. var feed])
        return await TrafficFigures.FeedAsync(feed, TimeProvider.System, Console.Out, stop.Token);
    if (args is [Cgroup2Checks.Command, var peerAddress, .. var cases])
    {
        var sidecarOptions = BenchOptions.Read(["sidecar"], Environment.GetEnvironmentVariable);
        return await new Cgroup2Checks(sidecarOptions, TimeProvider.System, Console.Out).RunAsync(peerAddress, cases, stop.Token);
    }

    var options = BenchOptions.Read(args, Environment.GetEnvironmentVariable);
    LimitsNote.Check();

    if (options.RunControl)
    {
        // Simulated sidecars get the runtime settings of konsul-proxy.
        AppContext.SetSwitch("System.Net.SocketsHttpHandler.Http2FlowControl.DisableDynamicWindowSizing", true);
        AppContext.SetData("System.Threading.ThreadPool.UnfairSemaphoreSpinLimit", "0");

        // eng/bench/bench.sh sets these for the simulator alone.
        foreach (var name in (string[])["DOTNET_gcServer", "DOTNET_GCDynamicAdaptationMode", "DOTNET_GCgen0size"])
            Environment.SetEnvironmentVariable(name, null);
    }

    return await (options switch
    {
        { RunRestore: true } => new RestoreRunner(options, TimeProvider.System, Console.Out).RunAsync(stop.Token),
        { RunControl: true } =>
            new PartRunner("Control plane benchmarks", ControlParts.All, options, TimeProvider.System, Console.Out).RunAsync(stop.Token),
        { RunSidecar: true } =>
            new PartRunner("Sidecar benchmarks", SidecarParts.All, options, TimeProvider.System, Console.Out).RunAsync(stop.Token),
        { RunProxyless: true } =>
            new PartRunner("Proxyless benchmarks", ProxylessFigures.Parts, options, TimeProvider.System, Console.Out).RunAsync(stop.Token),
        { RunLibrary: true } =>
            new PartRunner("Library benchmarks", LibraryFigures.Parts, options, TimeProvider.System, Console.Out).RunAsync(stop.Token),
        { RunRollout: true } =>
            new PartRunner("Rollout benchmarks", RolloutFigures.Parts, options, TimeProvider.System, Console.Out).RunAsync(stop.Token),
        { RunWan: true } =>
            new PartRunner("Datacenter benchmarks", WanFigures.Parts, options, TimeProvider.System, Console.Out).RunAsync(stop.Token),
        { RunCluster: true } => new ClusterRunner(options, TimeProvider.System, Console.Out).RunAsync(stop.Token),
        _ => new BenchRunner(options, TimeProvider.System, Console.Out).RunAsync(stop.Token),
    });
}
catch (Exception e) when (BenchException.IsExpected(e))
{
    await Console.Error.WriteLineAsync($"bench: {e.Message}");
    return (e as BenchException)?.ExitCode ?? 1;
}
catch (OperationCanceledException) when (stop.IsCancellationRequested)
{
    await Console.Error.WriteLineAsync("bench: interrupted; all child processes were stopped");
    return 130;
}
