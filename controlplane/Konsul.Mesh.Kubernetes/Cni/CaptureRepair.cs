using k8s.Models;
using Konsul.Mesh.Injection;
using Konsul.Mesh.Kubernetes.Catalog;
using Konsul.Mesh.Kubernetes.Runtime;
using Microsoft.Extensions.Logging;

namespace Konsul.Mesh.Kubernetes.Cni;

/// <summary>
/// Captures the pods whose network was set up without the plugin, as after a reboot. Their sidecars wait for that, so none is restarted or
/// deleted. It trusts no pod's status, which is stale after a reboot: a pod counts as captured while a process lives in whose namespace the
/// rules were seen.
/// </summary>
/// <param name="pods">Those of this node.</param>
internal sealed class CaptureRepair(
    ResourceCache<V1Pod> pods, NodeProcesses processes, IPodFirewall firewall, TimeProvider time, ILogger log)
{
    public static readonly TimeSpan Interval = TimeSpan.FromSeconds(1);

    /// <summary>A search reads all of /proc, so a pod that stays without a sandbox is looked for less often.</summary>
    private const int EagerSweeps = 60;
    private const int LazyPeriod = 10;

    private readonly Dictionary<string, PodState> _states = [];
    private long _sweeps;

    public async Task RunAsync(CancellationToken stopping)
    {
        while (!stopping.IsCancellationRequested)
        {
            await SweepAsync();
            await Task.Delay(Interval, time, stopping).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    public async Task SweepAsync()
    {
        var meshed = pods.All.Where(pod => pod.CaptureRequest() is not null && !pod.IsFinished()).ToDictionary(pod => pod.Uid());
        foreach (var gone in _states.Keys.Where(uid => !meshed.ContainsKey(uid)).ToList())
            _states.Remove(gone);

        _sweeps++;
        var due = meshed.Keys.Where(IsDue).ToHashSet();
        if (due.Count == 0)
            return;
        var sandboxes = processes.FindSandboxes(due).Values;
        await Task.WhenAll(sandboxes.Select(sandbox => VerifyAsync(meshed[sandbox.PodUid], sandbox, _states[sandbox.PodUid])));
    }

    /// <summary>Whether this sweep must look for the pod's sandbox. Counts an attempt unless the pod is known to be captured.</summary>
    private bool IsDue(string uid)
    {
        var state = _states.GetValueOrDefault(uid);
        if (state?.Witness is { } witness && processes.IsAlive(witness))
            return false;
        if (state is not { Witness: null })
            _states[uid] = state = new PodState();
        return ++state.Attempts <= EagerSweeps || _sweeps % LazyPeriod == 0;
    }

    private async Task VerifyAsync(V1Pod pod, PodProcess sandbox, PodState state)
    {
        try
        {
            var rules = CniRequest.Parse(pod.CaptureRequest()!);
            using var network = processes.OpenNetwork(sandbox);
            if (!await firewall.HasRulesAsync(network, CancellationToken.None))
            {
                await firewall.ApplyAsync(network, rules, CancellationToken.None);
                log.LogInformation(
                    "Captured pod {Namespace}/{Pod}, whose network was set up without the plugin.", pod.Namespace(), pod.Name());
            }

            state.Witness = sandbox;
        }
        catch (Exception e) when (e is CniException or InjectionException or IOException or UnauthorizedAccessException)
        {
            if (e.Message != state.Failure)
                log.LogWarning("Cannot capture pod {Namespace}/{Pod}, retrying: {Reason}", pod.Namespace(), pod.Name(), e.Message);
            state.Failure = e.Message;
        }
    }

    private sealed class PodState
    {
        public PodProcess? Witness { get; set; }

        public long Attempts { get; set; }

        public string? Failure { get; set; }
    }
}
