using Konsul.Mesh.Hosting.Lifecycle;
using Microsoft.Extensions.Logging;

namespace Konsul.Mesh.Proxy.Sidecar.Capture;

/// <summary>
/// --verify-capture: keeps the sidecar from starting, and thereby the app, until the pod's traffic is captured.
/// </summary>
/// <remarks>
/// A kubelet that restarts forgets an unfinished postStart hook, and starts the app beside any sidecar that it finds running. The runtime
/// kills the hook when the kubelet goes, so a sidecar that relies on the hook waits only as long as the hook does, and then exits.
/// </remarks>
/// <param name="isCaptured">Tests the capture once.</param>
/// <param name="isHookRunning">Null if a startup probe holds back the app.</param>
internal sealed class CaptureGate(Func<Task<bool>> isCaptured, Func<bool>? isHookRunning, TimeProvider time, ILogger log)
{
    /// <summary>Well below the time that a kubelet takes to start.</summary>
    public static readonly TimeSpan Interval = TimeSpan.FromMilliseconds(250);

    /// <summary>The kubelet runs the hook just after it has started the container.</summary>
    public static readonly TimeSpan HookStartTimeout = TimeSpan.FromSeconds(3);

    private const string Problem = "the CNI plugin has not captured this pod's traffic, so the app is held back. "
        + "See whether the node has a ready konsul-cni pod";

    /// <exception cref="StartupException">The traffic is not captured, and the sidecar must not wait any longer (69).</exception>
    public async Task WaitAsync(CancellationToken stopping)
    {
        if (await isCaptured())
            return;

        log.LogWarning("Waiting: {Problem}.", Problem);
        var began = time.GetTimestamp();
        var hasSeenHook = false;
        do
        {
            var isHeldBack = isHookRunning?.Invoke() ?? true;
            hasSeenHook |= isHeldBack;
            var mayHookYetStart = !hasSeenHook && time.GetElapsedTime(began) < HookStartTimeout;
            if (stopping.IsCancellationRequested || !(isHeldBack || mayHookYetStart))
                throw new StartupException(ExitCode.Unavailable, Problem);
            await Task.Delay(Interval, time, stopping).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
        while (!await isCaptured());

        log.LogInformation("The pod's traffic is captured now.");
    }
}
