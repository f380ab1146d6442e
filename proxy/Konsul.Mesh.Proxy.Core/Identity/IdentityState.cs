using Konsul.Mesh.Model.Identity;

namespace Konsul.Mesh.Proxy.Core.Identity;

/// <summary>
/// The current credentials. Uses the snapshot's trust bundle if it has roots, otherwise the one issued with the certificate.
/// </summary>
internal sealed class IdentityState : IDisposable
{
    private readonly IIdentitySource _source;
    private readonly Lock _lock = new();
    private TrustBundle _bundle = TrustBundle.Empty;
    private volatile PeerCredentials? _current;

    public IdentityState(IIdentitySource source)
    {
        _source = source;
        source.Changed += OnChanged;
        Refresh();
    }

    /// <summary>Fires after <see cref="Current"/> changed.</summary>
    public event Action? Changed;

    /// <summary>Null until the first certificate arrived.</summary>
    public PeerCredentials? Current => _current;

    public PeeringTrust Peerings { get; } = new();

    public void UseBundle(TrustBundle bundle)
    {
        lock (_lock)
        {
            // Keep the instance while its content is unchanged: verifiers and connection pools are keyed by it.
            if (bundle.HasSameRoots(_bundle) && bundle.AllowsTls12 == _bundle.AllowsTls12)
            {
                return;
            }

            _bundle = bundle;
        }

        Refresh();
    }

    public void Dispose() => _source.Changed -= OnChanged;

    private void OnChanged(WorkloadIdentity identity) => Refresh();

    private void Refresh()
    {
        lock (_lock)
        {
            if (_source.Current is not { } identity)
            {
                return;
            }

            var bundle = _bundle.Roots.IsDefaultOrEmpty ? identity.Bundle : _bundle;
            if (_current is { } old && ReferenceEquals(old.Identity, identity) && ReferenceEquals(old.Bundle, bundle))
            {
                return;
            }

            _current = new PeerCredentials(identity, bundle) { Peerings = Peerings };
        }

        Changed?.Invoke();
    }
}
