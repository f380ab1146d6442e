using Konsul.Mesh.Model.Identity;
using Konsul.Mesh.Model.Snapshots;

namespace Konsul.Mesh.Proxy.Xds.Serving;

/// <summary>The latest snapshot and identity, for any number of streams to follow.</summary>
public sealed class WorkloadState
{
    private readonly IIdentitySource _identity;
    private volatile ProxySnapshot _snapshot = ProxySnapshot.Empty;
    private TaskCompletionSource _changed = new(TaskCreationOptions.RunContinuationsAsynchronously);

    public WorkloadState(IIdentitySource identity)
    {
        _identity = identity;
        identity.Changed += _ => Notify();
    }

    /// <summary>Completes at the next change. Take it before reading the state.</summary>
    public Task Changed => Volatile.Read(ref _changed).Task;

    public ProxySnapshot Snapshot => _snapshot;

    /// <summary>With the snapshot's roots and peers. Null until the certificate and the snapshot are of one trust domain.</summary>
    public WorkloadIdentity? Identity =>
        (_identity.Current, _snapshot.TrustBundle) is ({ } identity, var bundle) && bundle.TrustDomain == identity.Id.TrustDomain
            ? identity with { Bundle = bundle }
            : null;

    public async Task WaitForSnapshotAsync(CancellationToken cancellation)
    {
        for (var changed = Changed; Snapshot.Version == 0; changed = Changed)
            await changed.WaitAsync(cancellation);
    }

    public void Publish(ProxySnapshot snapshot)
    {
        _snapshot = snapshot;
        Notify();
    }

    private void Notify() => Interlocked.Exchange(ref _changed, new(TaskCreationOptions.RunContinuationsAsynchronously)).SetResult();
}
