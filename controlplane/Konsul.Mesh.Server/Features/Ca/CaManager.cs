using System.Security.Cryptography;
using Konsul.Mesh.Api.Errors;
using Konsul.Mesh.Api.Replication;
using Konsul.Mesh.Ca;
using Konsul.Mesh.Model.Identity;
using Konsul.Mesh.Server.Features.Keys;
using Konsul.Mesh.State;
using Konsul.Mesh.State.Authority;
using Konsul.Mesh.State.Events;
using Microsoft.Extensions.Logging;

namespace Konsul.Mesh.Server.Features.Ca;

/// <summary>
/// Holds the active signing CA and the trust bundle. Both come from the replicated state, so neither exists before <see cref="Open"/>;
/// afterwards they follow every change of the roots.
/// </summary>
internal sealed class CaManager(ReplicatedState state, Keyring keys, TimeProvider time, ILogger<CaManager> log) : IDisposable
{
    private readonly Lock _following = new();
    private volatile Opened? _opened;

    private sealed record Opened(CertificateAuthority Signer, TrustBundle Bundle, ulong Index, Lazy<CertificateAuthority[]> Retired);

    /// <summary>The active root or its cross-signed certificate changed. Raised on a pool thread.</summary>
    public event Action? SignerChanged;

    public bool IsOpen => _opened is not null;

    /// <summary>The active root or, if a wrong clock has dated that in the future, a retired one that is valid and still trusted.</summary>
    /// <exception cref="ApiException">Not open yet.</exception>
    public CertificateAuthority Authority
    {
        get
        {
            var (opened, now) = (Now, time.GetUtcNow());
            return now >= opened.Signer.NotBefore ? opened.Signer : FallbackAt(now) ?? opened.Signer;
        }
    }

    /// <summary>The trusted roots, the active one first.</summary>
    /// <exception cref="ApiException">Not open yet.</exception>
    public TrustBundle Bundle => Now.Bundle;

    /// <summary>Index of the roots that are in force here; 0 before any.</summary>
    public ulong Index => _opened?.Index ?? 0;

    private Opened Now =>
        _opened ?? throw ApiException.Failed("CA is uninitialized and unable to sign certificates yet: no root certificate");

    /// <summary>As a sealed root that <see cref="CertificateAuthority.Open"/> takes.</summary>
    public static SealedRoot Sealed(CaTable ca) => Sealed(ca, ca.Active);

    /// <summary>The most recently retired root that can sign at this time.</summary>
    public CertificateAuthority? FallbackAt(DateTimeOffset now) => Array.Find(Now.Retired.Value, root => root.CanSignAt(now));

    /// <summary>Sets the initial CA and starts following root changes in the state.</summary>
    public void Open(CertificateAuthority authority, CaTable ca)
    {
        lock (_following)
        {
            if (!IsOpen)
            {
                state.Changed += OnChanged;
                keys.Added += QueueFollow;
            }

            _opened = new Opened(authority, BundleOf(ca), ca.Index, RetiredOf(ca));
        }

        Follow();
    }

    /// <summary>The signer is left to the GC: a renewal on a timer or pool thread may still be using it.</summary>
    public void Dispose()
    {
        state.Changed -= OnChanged;
        keys.Added -= QueueFollow;
    }

    public static SealedRoot Sealed(CaTable ca, CaRoot root) =>
        new(ca.ClusterId, root.Certificate, root.SealedKey, RootDescription.FromDer(root.Certificate.Span).SigningKeyId)
        {
            CrossSigned = root.CrossSigned?.Certificate ?? default,
        };

    private static TrustBundle BundleOf(CaTable ca) => new(TrustDomain.ForCluster(ca.ClusterId), [.. ca.Roots.Select(r => r.Certificate)]);

    /// <summary>Runs on the log's apply loop, so it only queues the work.</summary>
    private void OnChanged(StateChange change)
    {
        if (change.Restored || change.Topics.Contains(Topic.CaRoots))
            QueueFollow();
    }

    private void QueueFollow() => ThreadPool.UnsafeQueueUserWorkItem(static holder => holder.Follow(), this, preferLocal: false);

    private void Follow()
    {
        lock (_following)
        {
            if (_opened is not { } before || state.View.Ca is not { } ca || (ca.Index == before.Index && SignsLike(before.Signer.Root, ca)))
                return;

            // The replaced CA is left to the GC, because it may still be signing.
            var signer = SignsLike(before.Signer.Root, ca) ? before.Signer : TryOpen(ca, ca.Active) ?? before.Signer;
            _opened = new Opened(signer, BundleOf(ca), ca.Index, RetiredOf(ca));
            if (ReferenceEquals(signer, before.Signer))
                return;
            log.LogInformation("Signing certificates with CA root {RootId}", ca.Active.Id);
        }

        SignerChanged?.Invoke();
    }

    private static bool SignsLike(SealedRoot root, CaTable ca) =>
        root.ClusterId == ca.ClusterId && root.Certificate.Span.SequenceEqual(ca.Active.Certificate.Span)
        && root.CrossSigned.Span.SequenceEqual((ca.Active.CrossSigned?.Certificate ?? default).Span);

    private Lazy<CertificateAuthority[]> RetiredOf(CaTable ca) => new(() =>
    [
        .. ca.Roots.Where(r => r.RotatedOutAt is not null).OrderByDescending(r => r.CreateIndex)
            .Select(r => TryOpen(ca, r)).OfType<CertificateAuthority>(),
    ]);

    private CertificateAuthority? TryOpen(CaTable ca, CaRoot root)
    {
        try
        {
            return CertificateAuthority.Open(Sealed(ca, root), keys.InUse(ca).Bytes);
        }
        catch (Exception e) when (e is CryptographicException or ApiException)
        {
            log.LogCritical(
                "Cannot decrypt the key of CA root {RootId}; still signing with the previous root: {Reason}", root.Id, e.Message);
            return null;
        }
    }
}
