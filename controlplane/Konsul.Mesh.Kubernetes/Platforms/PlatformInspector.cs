using k8s;
using k8s.Models;
using Konsul.Mesh.Kubernetes.Runtime;
using Konsul.Mesh.Model.Platforms;
using Microsoft.Extensions.Logging;

namespace Konsul.Mesh.Kubernetes.Platforms;

/// <summary>Looks for settings of the cluster that hinder the mesh, and reports them to the servers for <c>konsulctl check</c>.</summary>
internal sealed class PlatformInspector(IKubernetes client, ReportPublisher publisher, TimeProvider time, ILogger log) : IReconciler
{
    public static readonly TimeSpan Interval = TimeSpan.FromSeconds(15);

    private static readonly PlatformFinding EventsUnreadable = new(
        PlatformCheck.Admission, PlatformSeverity.Skipped, "Events", "Not checked: the controller cannot list events.",
        ApiRefusal.GrantAccess);

    public required WebhookProbe Webhooks { get; init; }

    public required CiliumChecker Cilium { get; init; }

    public required CalicoChecker Calico { get; init; }

    public required CniChecker Cni { get; init; }

    public required UncapturedPodChecker UncapturedPods { get; init; }

    public required GatewayChecker Gateways { get; init; }

    public required UserIdChecker UserIds { get; init; }

    public required RefusedPodChecker RefusedPods { get; init; }

    public required StalledResourceChecker StalledResources { get; init; }

    public required GuardChecker Guards { get; init; }

    public required ComponentChecker Components { get; init; }

    public async Task RunAsync(CancellationToken cancellationToken)
    {
        using var stop = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        var events = new ResourceCache<Corev1Event>();
        var informer = new Informer<Corev1Event>(client, RefusedPodChecker.Events, events, time, log);
        var watching = informer.RunAsync(stop.Token);
        try
        {
            // Roles that were written for an earlier version do not allow the list, and then it never completes.
            await informer.Synced.WaitAsync(Interval, time, cancellationToken).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            await InspectAsync(
                () => informer.Synced.IsCompleted ? RefusedPods.Run(events.All, time.GetUtcNow()) : [EventsUnreadable], cancellationToken);
        }
        finally
        {
            await stop.CancelAsync();
            await watching;
        }
    }

    private async Task InspectAsync(Func<IEnumerable<PlatformFinding>> refusedPods, CancellationToken cancellationToken)
    {
        var probeFailures = 0;
        while (!cancellationToken.IsCancellationRequested)
        {
            var webhooks = await Webhooks.RunAsync(cancellationToken);
            probeFailures = webhooks is null ? 0 : probeFailures + 1;

            // One failure is normal while the replicas start, so the report waits for the next probe.
            if (probeFailures != 1)
            {
                PlatformFinding?[] ofNetwork =
                [
                    .. await Cilium.RunAsync(cancellationToken), await Calico.RunAsync(cancellationToken), .. Cni.Run(),
                    .. UncapturedPods.Run(),
                ];
                PlatformFinding?[] findings =
                [
                    webhooks, .. ofNetwork, UserIds.Run(), .. refusedPods(), .. Components.Run(), .. Gateways.Run(),
                    .. StalledResources.Run(), .. await Guards.RunAsync(cancellationToken),
                ];
                await publisher.PublishAsync(findings.OfType<PlatformFinding>(), cancellationToken);
            }

            await Task.Delay(Interval, time, cancellationToken).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }
}
