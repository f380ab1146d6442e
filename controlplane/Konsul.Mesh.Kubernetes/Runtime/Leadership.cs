using k8s;
using Konsul.Mesh.Net;
using Konsul.Mesh.Telemetry.Conditions;
using Microsoft.Extensions.Logging;

namespace Konsul.Mesh.Kubernetes.Runtime;

/// <summary>Runs the reconcilers whenever this replica holds the Lease.</summary>
internal sealed class Leadership(IKubernetes client, string ns, IReadOnlyList<IReconciler> reconcilers, TimeProvider time, ILogger log)
{
    /// <summary>A term ends this long after its last renewal, which is 5 s before another replica may take over.</summary>
    private static readonly TimeSpan RenewDeadline = TimeSpan.FromSeconds(10);

    private static readonly TimeSpan RetryPeriod = TimeSpan.FromSeconds(1);
    private readonly ControllerLease _lease = new(client, ns, time);
    private readonly Condition _election = new(log, "leader-election", Condition.RemoveCause);
    private int _failures;

    /// <summary>Returns when canceled, after releasing the Lease.</summary>
    public async Task RunAsync(CancellationToken cancellationToken)
    {
        while (!cancellationToken.IsCancellationRequested)
        {
            await RunTermAsync(cancellationToken);
            await Task.Delay(RetryPeriod, time, cancellationToken).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }

        await ReleaseAsync();
    }

    private async Task RunTermAsync(CancellationToken cancellationToken)
    {
        using var term = new Deadline(RenewDeadline, time, cancellationToken);
        if (await TryHoldAsync(term) is not true)
            return;
        log.LogInformation("Acquired the lease; starting the reconcilers");
        var work = Task.WhenAll(reconcilers.Select(r => Task.Run(() => SuperviseAsync(r, term.Token), CancellationToken.None)));
        do
        {
            await Task.Delay(RetryPeriod, time, term.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
        while (!term.IsCancellationRequested && await TryHoldAsync(term) is not false);

        await term.CancelAsync();
        await work;
        log.LogInformation("Stopped the reconcilers");
    }

    /// <summary>Extends the deadline, from the start of the attempt: other replicas may see the write before its response.</summary>
    /// <returns>Null if the attempt failed.</returns>
    private async Task<bool?> TryHoldAsync(Deadline term)
    {
        var began = time.GetTimestamp();
        try
        {
            var isHeld = await _lease.TryHoldAsync(term.Token);
            if (isHeld && RenewDeadline - time.GetElapsedTime(began) is { Ticks: > 0 } left)
                term.CancelAfter(left);
            _failures = 0;
            _election.Clear();
            return isHeld;
        }
        catch (Exception e)
        {
            _election.Fail($"Leader election fails: {e.Message}");
            if (++_failures % 30 == 2)
                log.LogWarning("Leader election failed, retrying: {Reason}", e.Message);
            return null;
        }
    }

    private async Task SuperviseAsync(IReconciler reconciler, CancellationToken cancellationToken)
    {
        var failing = new Condition(log, "background-job", Condition.RemoveCause);
        for (var failures = 1; !cancellationToken.IsCancellationRequested; failures++)
        {
            try
            {
                await reconciler.RunAsync(cancellationToken);
            }
            catch (Exception e)
            {
                failing.Fail($"{reconciler.GetType().Name} keeps failing: {e.Message}");
                if (!cancellationToken.IsCancellationRequested)
                    log.LogWarning("{Reconciler} failed, restarting it: {Reason}", reconciler.GetType().Name, e.Message);
            }

            await Task.Delay(Backoff.After(failures), time, cancellationToken).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    private async Task ReleaseAsync()
    {
        using var deadline = new CancellationTokenSource(TimeSpan.FromSeconds(2), time);
        try
        {
            await _lease.ReleaseAsync(deadline.Token);
        }
        catch (Exception e)
        {
            log.LogWarning("Could not release the lease: {Reason}", e.Message);
        }
    }
}
