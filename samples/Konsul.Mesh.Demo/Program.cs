using Konsul.Mesh.Demo;
using Konsul.Mesh.Demo.Steps;

// Starts a small mesh and checks it step by step. --once: exit 0 if every step passes, 1 at the first failure.
var once = args.Contains("--once");
using var interrupt = new CancellationTokenSource();
using var onInterrupt = System.Runtime.InteropServices.PosixSignalRegistration.Create(
    System.Runtime.InteropServices.PosixSignal.SIGINT, context => { context.Cancel = true; interrupt.Cancel(); });
using var onTerminate = System.Runtime.InteropServices.PosixSignalRegistration.Create(
    System.Runtime.InteropServices.PosixSignal.SIGTERM, context => { context.Cancel = true; interrupt.Cancel(); });

IDemoStep[] steps =
[
    new LoadBalancingStep(),
    new MutualTlsStep(),
    new UntrustedClientsStep(),
    new IntentionsStep(),
    new ServiceDiscoveryStep(),
    new TcpServiceStep(),
    new LibraryStep(),
    new ControlPlaneOutageStep(),
    new MetricsStep(),
    new FairQueueStep(),
    new LiveTrafficStep(),
    new GuardedChangeStep(),
];

try
{
    Console.WriteLine("Starting konsul-server --dev, two api instances and one web, each with a sidecar");
    await using var mesh = await DemoMesh.StartAsync(interrupt.Token);
    Console.WriteLine($"  web        {mesh.Web.BaseAddress}");
    Console.WriteLine($"  HTTP API   {mesh.Server.Http.BaseAddress}v1/catalog/services");
    foreach (var (id, sidecar) in mesh.Sidecars)
    {
        Console.WriteLine($"  sidecar of {id,-6} admin {sidecar.Admin.BaseAddress}metrics, inbound mTLS 127.0.0.1:{sidecar.Ports["inbound"]}");
    }

    for (var i = 0; i < steps.Length; i++)
    {
        Console.WriteLine($"\n{i + 1}/{steps.Length}  {steps[i].Title}");
        foreach (var line in await steps[i].RunAsync(mesh, interrupt.Token))
        {
            Console.WriteLine($"     {line}");
        }
    }

    Console.WriteLine($"\nAll {steps.Length} steps passed.");
    if (!once)
    {
        Console.WriteLine($"The mesh is still running, with traffic. Open {mesh.Server.Http.BaseAddress}ui/map, or try:");
        Console.WriteLine($"  KONSUL_ADDRESS={mesh.Server.Http.BaseAddress} artifacts/programs/konsulctl check");
        Console.WriteLine("Press Ctrl-C to stop it.");
        await Task.Delay(Timeout.Infinite, interrupt.Token);
    }

    return 0;
}
catch (Exception) when (interrupt.IsCancellationRequested)
{
    // The signal may have ended the mesh's programs as well, in the middle of a step.
    Console.WriteLine("Stopped.");
    return once ? 1 : 0;
}
catch (Exception e)
{
    Console.WriteLine($"     FAILED: {e.Message}");
    return 1;
}
