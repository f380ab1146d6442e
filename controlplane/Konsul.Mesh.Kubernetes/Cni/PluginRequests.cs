using System.Globalization;
using k8s.Models;
using Konsul.Mesh.Injection;
using Konsul.Mesh.Kubernetes.Runtime;
using Microsoft.Extensions.Logging;

namespace Konsul.Mesh.Kubernetes.Cni;

/// <summary>
/// Answers the plugin. A request is <c>ready</c>, <c>live</c> or <c>add NAMESPACE POD UID PID FD</c>, where the last two locate the pod's
/// network namespace, and UID is a hyphen if the runtime gives none. The reply is <c>ok</c> or a reason.
/// </summary>
/// <param name="pods">Those of this node.</param>
/// <param name="problem">Why the daemon is not ready; null when it is.</param>
internal sealed class PluginRequests(
    ResourceCache<V1Pod> pods, NodeProcesses processes, IPodFirewall firewall, Func<string?> problem, TimeProvider time, ILogger log)
{
    public const string Ok = "ok";

    /// <summary>The kubelet may hear of a pod first. It is also alone in knowing a static pod, which must not wait for long.</summary>
    public static readonly TimeSpan LookupTimeout = TimeSpan.FromMilliseconds(500);

    private static readonly TimeSpan LookupInterval = TimeSpan.FromMilliseconds(10);

    public async Task<string> AnswerAsync(string request, CancellationToken cancellation)
    {
        switch (request.Split(' '))
        {
            case ["ready"]:
                return problem() ?? Ok;
            case ["add", var ns, var name, var uid, var process, var descriptor]
                when int.TryParse(process, CultureInfo.InvariantCulture, out var processId)
                    && int.TryParse(descriptor, CultureInfo.InvariantCulture, out var fd):
                return await FindAsync(ns, name, uid, cancellation) is { } pod ? await CaptureAsync(pod, processId, fd, cancellation) : Ok;
            default:
                // A refusal would fail an unmeshed pod too, if the request came from the plugin of another version.
                return Ok;
        }
    }

    private async Task<V1Pod?> FindAsync(string ns, string name, string uid, CancellationToken cancellation)
    {
        var began = time.GetTimestamp();
        while (true)
        {
            // A StatefulSet's new pod has the name of the old one.
            if (pods.Get(ns, name) is { } pod && (uid == "-" || uid == pod.Uid()))
                return pod;
            if (time.GetElapsedTime(began) >= LookupTimeout)
                return null;
            await Task.Delay(LookupInterval, time, cancellation);
        }
    }

    private async Task<string> CaptureAsync(V1Pod pod, int processId, int descriptor, CancellationToken cancellation)
    {
        if (pod.CaptureRequest() is not { } request)
            return Ok;
        try
        {
            var rules = CniRequest.Parse(request);
            using var network = processes.OpenDescriptor(processId, descriptor);
            await firewall.ApplyAsync(network, rules, cancellation);
            log.LogDebug("Captured pod {Namespace}/{Pod}.", pod.Namespace(), pod.Name());
            return Ok;
        }
        catch (Exception e) when (e is CniException or InjectionException or IOException or UnauthorizedAccessException)
        {
            log.LogWarning("Cannot capture pod {Namespace}/{Pod}: {Reason}", pod.Namespace(), pod.Name(), e.Message);
            return $"cannot capture the pod's traffic: {e.Message}";
        }
    }
}
