using k8s;
using k8s.LeaderElection;
using k8s.LeaderElection.ResourceLock;
using Microsoft.Extensions.Logging;

namespace Konsul.Mesh.Kubernetes.Runtime;

/// <summary>Runs the reconcilers whenever this replica holds the Lease.</summary>
internal sealed class Leadership(IKubernetes client, string ns, IReadOnlyList<IReconciler> reconcilers, TimeProvider time, ILogger log)
{
    private const string LeaseName = "konsul-controller";
    private readonly LeaseLock _lease = new(client, ns, LeaseName, $"{Environment.MachineName}_{Guid.NewGuid():N}");

    /// <summary>Returns when canceled, after releasing the Lease.</summary>
    public async Task RunAsync(CancellationToken cancellationToken)
    {
        while (!cancellationToken.IsCancellationRequested)
        {
            await RunTermAsync(cancellationToken);
            await Task.Delay(TimeSpan.FromSeconds(1), time, cancellationToken).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }

        await ReleaseAsync();
    }

    private async Task RunTermAsync(CancellationToken cancellationToken)
    {
        using var term = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        using var elector = new LeaderElector(new LeaderElectionConfig(_lease)
        {
            LeaseDuration = TimeSpan.FromSeconds(15),
            RenewDeadline = TimeSpan.FromSeconds(10),
            RetryPeriod = TimeSpan.FromSeconds(1),
        });
        Task? work = null;
        elector.OnStartedLeading += () =>
        {
            log.LogInformation("Acquired the lease; starting the reconcilers");
            work = Task.WhenAll(reconcilers.Select(r => Task.Run(() => SuperviseAsync(r, term.Token), CancellationToken.None)));
        };
        try
        {
            await elector.RunUntilLeadershipLostAsync(term.Token);
        }
        catch (Exception e)
        {
            if (!cancellationToken.IsCancellationRequested)
                log.LogWarning("Leader election failed, retrying: {Reason}", e.Message);
        }

        await term.CancelAsync();
        if (work is not null)
        {
            await work;
            log.LogInformation("Stopped the reconcilers");
        }
    }

    private async Task SuperviseAsync(IReconciler reconciler, CancellationToken cancellationToken)
    {
        for (var failures = 1; !cancellationToken.IsCancellationRequested; failures++)
        {
            try
            {
                await reconciler.RunAsync(cancellationToken);
            }
            catch (Exception e)
            {
                if (!cancellationToken.IsCancellationRequested)
                    log.LogWarning("{Reconciler} failed, restarting it: {Reason}", reconciler.GetType().Name, e.Message);
            }

            await Task.Delay(Backoff.After(failures), time, cancellationToken).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    /// <summary>Lets another replica take over without waiting for the Lease to expire.</summary>
    private async Task ReleaseAsync()
    {
        using var deadline = new CancellationTokenSource(TimeSpan.FromSeconds(2), time);
        try
        {
            if (await _lease.GetAsync(deadline.Token) is { } record && record.HolderIdentity == _lease.Identity)
            {
                record.HolderIdentity = "";
                await _lease.UpdateAsync(record, deadline.Token);
            }
        }
        catch (Exception e)
        {
            log.LogWarning("Could not release the lease: {Reason}", e.Message);
        }
    }
}
