using System.Net;
using k8s;
using k8s.Autorest;
using k8s.Models;

namespace Konsul.Mesh.Kubernetes.Runtime;

/// <summary>
/// The Lease that the replicas compete for, by client-go's rules. The client library's elector never takes a Lease without a holder, and
/// gives up requests that outlast its retry period. Not thread-safe.
/// </summary>
internal sealed class ControllerLease(IKubernetes client, string ns, TimeProvider time)
{
    private const string Name = "konsul-controller";
    private const int DurationSeconds = 15;
    private readonly string _identity = $"{Environment.MachineName}_{Guid.NewGuid():N}";

    /// <summary>Another holder's last renewal and when it was seen. Expiry uses only this replica's clock.</summary>
    private (string? Holder, DateTime? Renewal, long At) _observed;

    /// <summary>The Lease as this replica wrote it, which lets a renewal skip the read.</summary>
    private V1Lease? _written;

    /// <summary>Acquires or renews it.</summary>
    /// <returns>False if another replica holds it.</returns>
    public async Task<bool> TryHoldAsync(CancellationToken cancellationToken)
    {
        (var written, _written) = (_written, null);
        if (written is not null && await TryWriteAsync(written, cancellationToken))
            return true;
        var lease = await ReadAsync(cancellationToken);
        return !IsHeldByAnother(lease.Spec) && await TryWriteAsync(lease, cancellationToken);
    }

    /// <summary>Lets another replica take over without waiting for the Lease to expire.</summary>
    public async Task ReleaseAsync(CancellationToken cancellationToken)
    {
        var lease = await ReadAsync(cancellationToken);
        if (lease.Spec?.HolderIdentity != _identity)
            return;

        // Empty rather than absent, for replicas of earlier releases.
        lease.Spec.HolderIdentity = "";
        await client.CoordinationV1.ReplaceNamespacedLeaseAsync(lease, Name, ns, cancellationToken: cancellationToken);
    }

    private bool IsHeldByAnother(V1LeaseSpec? spec)
    {
        if (spec is not { HolderIdentity: { Length: > 0 } holder } || holder == _identity)
            return false;
        if ((holder, spec.RenewTime) != (_observed.Holder, _observed.Renewal))
            _observed = (holder, spec.RenewTime, time.GetTimestamp());
        return time.GetElapsedTime(_observed.At).TotalSeconds < (spec.LeaseDurationSeconds ?? DurationSeconds);
    }

    /// <returns>One without a resource version if there is none.</returns>
    private async Task<V1Lease> ReadAsync(CancellationToken cancellationToken)
    {
        try
        {
            return await client.CoordinationV1.ReadNamespacedLeaseAsync(Name, ns, cancellationToken: cancellationToken);
        }
        catch (HttpOperationException e) when (e.Response.StatusCode == HttpStatusCode.NotFound)
        {
            return new V1Lease { Metadata = new() { Name = Name } };
        }
    }

    private async Task<bool> TryWriteAsync(V1Lease lease, CancellationToken cancellationToken)
    {
        var (spec, now) = (lease.Spec ??= new(), time.GetUtcNow().UtcDateTime);
        if (spec.HolderIdentity != _identity)
            (spec.HolderIdentity, spec.AcquireTime, spec.LeaseTransitions) = (_identity, now, (spec.LeaseTransitions + 1) ?? 0);
        (spec.RenewTime, spec.LeaseDurationSeconds) = (now, DurationSeconds);
        try
        {
            _written = lease.ResourceVersion() is null
                ? await client.CoordinationV1.CreateNamespacedLeaseAsync(lease, ns, cancellationToken: cancellationToken)
                : await client.CoordinationV1.ReplaceNamespacedLeaseAsync(lease, Name, ns, cancellationToken: cancellationToken);
            return true;
        }
        catch (HttpOperationException e) when (e.Response.StatusCode == HttpStatusCode.Conflict)
        {
            return false;
        }
    }
}
