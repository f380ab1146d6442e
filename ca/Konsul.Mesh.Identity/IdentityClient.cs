using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Grpc.Core;
using Konsul.Mesh.Model;
using Konsul.Mesh.Model.Identity;
using Konsul.Mesh.Net;
using Konsul.Mesh.Telemetry.Conditions;
using Konsul.Mesh.Wire.Streaming;
using Microsoft.Extensions.Logging;

namespace Konsul.Mesh.Identity;

/// <summary>
/// Renews a workload's identity. Keys are generated in this process and signed by the control plane. Key and leaf are replaced at 50-70% of
/// the leaf's lifetime and soon after a root activation; the current leaf stays in use while signing fails. <see cref="RunAsync"/> is the
/// only loop; other members are thread-safe and do not block.
/// </summary>
public sealed class IdentityClient : IIdentitySource
{
    /// <summary>Sleeps are cut here and the wall clock read again, in case it stepped or the machine was suspended.</summary>
    private static readonly TimeSpan LongestSleep = TimeSpan.FromSeconds(1);

    private static readonly TimeSpan ShortestRenewalGap = TimeSpan.FromSeconds(1);
    private readonly Lock _publishing = new();
    private readonly TaskCompletionSource<WorkloadIdentity> _first = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly ICertificateSigner _signer;
    private readonly IdentityOptions _options;
    private readonly TimeProvider _time;
    private readonly IRandom _random;
    private readonly ILogger _logger;
    private readonly Condition _renewal;
    private readonly IdentityCache? _cache;
    private readonly CacheWrites _cacheWrites = new();
    private volatile WorkloadIdentity? _current;
    private volatile TaskCompletionSource _wake = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private TaskCompletionSource _sooner = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private TrustBundle? _pushedBundle;
    private DateTimeOffset? _dueForNewRoot;
    private volatile int _consecutiveFailures;
    private long _failures;
    private bool _hasIssued;

    public IdentityClient(ICertificateSigner signer, IdentityOptions options, TimeProvider time, IRandom random, ILogger<IdentityClient> logger)
    {
        _signer = signer;
        _options = options;
        _time = time;
        _random = random;
        _logger = logger;
        _renewal = new Condition(logger, "certificate-renewal", "Check the proxy's token and clock, and that the servers can sign.")
        {
            FailureLasts = TimeSpan.FromMinutes(2),
        };
        _cache = options.CacheDirectory is { } directory ? new IdentityCache(directory, options.CacheOwner) : null;
    }

    public event Action<WorkloadIdentity>? Changed;

    /// <summary>The newest identity, even if expired, in which case peers reject it; see <see cref="RemainingLife"/>.</summary>
    public WorkloadIdentity? Current => _current;

    /// <summary>Until the leaf expires; negative after that, null before the first leaf.</summary>
    public TimeSpan? RemainingLife => _current?.NotAfter - _time.GetUtcNow();

    /// <summary>Failed attempts since the last leaf came.</summary>
    public int ConsecutiveFailures => _consecutiveFailures;

    /// <summary>Why the last attempt was denied permission; null if it succeeded or failed otherwise.</summary>
    public string? Denial { get; private set; }

    /// <summary>Failed attempts since the start.</summary>
    public long Failures => Interlocked.Read(ref _failures);

    /// <summary>The first identity, from the cache or the signer.</summary>
    public Task<WorkloadIdentity> WaitAsync(CancellationToken cancellationToken) => _first.Task.WaitAsync(cancellationToken);

    /// <summary>
    /// Pairs the current leaf with a pushed bundle, which then overrides the possibly older ones in signing responses. Returns false for a
    /// different trust domain (a rebuilt cluster): the leaf is then useless, so nothing is published and it is renewed immediately.
    /// </summary>
    public bool UpdateBundle(TrustBundle bundle)
    {
        lock (_publishing)
        {
            if (_current is { } present && present.Id.TrustDomain != bundle.TrustDomain)
            {
                _logger.LogWarning(
                    "Trust domain changed to {Domain}; requesting a new certificate to replace {Id}.", bundle.TrustDomain, present.Id);
                RenewNow();
                return false;
            }

            _pushedBundle = bundle;
            if (_current is { } identity && !identity.Bundle.HasSameRoots(bundle))
            {
                Publish(identity with { Bundle = bundle });
                RenewIfRefused(identity, bundle);
                RenewForNewRoot(identity, bundle);
            }

            return true;
        }
    }

    /// <summary>Renews ahead of time. While attempts fail, the back-off stays in force.</summary>
    public void RenewNow()
    {
        if (_consecutiveFailures == 0)
        {
            _wake.TrySetResult();
        }
    }

    /// <summary>Ends the backoff after a failed attempt, because its cause is gone.</summary>
    public void RetryNow()
    {
        if (_consecutiveFailures > 0)
        {
            _wake.TrySetResult();
        }
    }

    /// <summary>Runs until cancelled; call it once.</summary>
    public async Task RunAsync(CancellationToken cancellationToken)
    {
        LoadCache();
        var due = _current is { } cached ? RenewAt(cached) : _time.GetUtcNow();
        try
        {
            while (true)
            {
                await SleepUntilAsync(due, cancellationToken);
                due = await TryRenewAsync(cancellationToken)
                    ? RenewAt(_current!)
                    : _time.GetUtcNow() + RetryBackoff.After(_consecutiveFailures, RemainingLife, _random);
            }
        }
        catch (OperationCanceledException) when (cancellationToken.IsCancellationRequested)
        {
        }
    }

    /// <summary>Renews immediately if the leaf's root left the bundle; waiting for the schedule would cut the workload off.</summary>
    private void RenewIfRefused(WorkloadIdentity identity, TrustBundle bundle)
    {
        var result = SvidVerifier.For(bundle).Verify(
            identity.Leaf, [.. identity.Handshake.IntermediateCertificates], _time.GetUtcNow(), SvidUsage.Server, identity.Id);
        if (!result.Accepted)
        {
            _logger.LogWarning(
                "The current certificate is not valid under the new trust bundle; requesting a new one: {Reason}", result.Reason);
            RenewNow();
        }
    }

    /// <summary>Schedules an early, jittered renewal if the active root has changed.</summary>
    private void RenewForNewRoot(WorkloadIdentity identity, TrustBundle bundle)
    {
        if (!IsOfActiveRoot(identity.Leaf, bundle))
        {
            _dueForNewRoot ??= SoonForNewRoot();
            _sooner.TrySetResult();
        }
    }

    /// <summary>
    /// Compares key identifiers with the first root, which is the active one. A root without an identifier counts as a match.
    /// </summary>
    private static bool IsOfActiveRoot(X509Certificate2 leaf, TrustBundle bundle)
    {
        if (bundle.Roots.IsDefaultOrEmpty)
        {
            return true;
        }

        using var root = X509CertificateLoader.LoadCertificate(bundle.Roots[0].Span);
        var keyId = root.Extensions.OfType<X509SubjectKeyIdentifierExtension>().FirstOrDefault()?.SubjectKeyIdentifierBytes;
        var issuer = leaf.Extensions.OfType<X509AuthorityKeyIdentifierExtension>().FirstOrDefault()?.KeyIdentifier;
        return keyId is null || issuer is null || keyId.Value.Span.SequenceEqual(issuer.Value.Span);
    }

    private DateTimeOffset RenewAt(WorkloadIdentity identity)
    {
        var drawn = RenewalSchedule.RenewAt(identity.NotBefore, identity.NotAfter, _random);
        if (!IsOfActiveRoot(identity.Leaf, identity.Bundle) && SoonForNewRoot() is var soon && soon < drawn)
        {
            // From a signer that does not know of the new root yet, or from the cache.
            drawn = soon;
        }

        if (!_hasIssued)
        {
            return drawn;
        }

        // A signer whose clock is far behind gives leaves that look old at once; they must not make a busy loop.
        var tenth = (identity.NotAfter - identity.NotBefore) / 10;
        var soonest = _time.GetUtcNow() + (tenth < ShortestRenewalGap ? tenth : ShortestRenewalGap);
        return drawn > soonest ? drawn : soonest;
    }

    private DateTimeOffset SoonForNewRoot() => _time.GetUtcNow() + (RenewalSchedule.RootSpread * _random.NextDouble());

    private async Task SleepUntilAsync(DateTimeOffset due, CancellationToken cancellationToken)
    {
        // Reused across sleeps: each WhenAny stays registered with its tasks until one of them completes.
        var (watched, woken) = (Task.CompletedTask, Task.CompletedTask);
        while (!_wake.Task.IsCompleted && DueFrom(due, out var sooner) - _time.GetUtcNow() is { Ticks: > 0 } left && !WasClockSetBack(left))
        {
            // Timers count whole milliseconds; rounding down would spin through the remainder.
            var rounded = TimeSpan.FromMilliseconds(Math.Ceiling(left.TotalMilliseconds));
            if (watched != sooner)
            {
                (watched, woken) = (sooner, Task.WhenAny(_wake.Task, sooner));
            }

            await Pause.UntilAsync(woken, rounded < LongestSleep ? rounded : LongestSleep, _time.OnSharedTick(), cancellationToken);
        }

        _wake = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        lock (_publishing)
        {
            _dueForNewRoot = null;
        }
    }

    /// <summary>The backoff has grown beyond its limit, or the leaf, which was valid when it arrived, is now dated in the future.</summary>
    private bool WasClockSetBack(TimeSpan left) =>
        _consecutiveFailures > 0 ? left > RetryBackoff.Longest : !(_current?.NotBefore <= _time.GetUtcNow());

    /// <param name="due">The scheduled renewal or retry time.</param>
    /// <param name="sooner">Completes when the due time must be recomputed.</param>
    private DateTimeOffset DueFrom(DateTimeOffset due, out Task sooner)
    {
        lock (_publishing)
        {
            if (_sooner.Task.IsCompleted)
            {
                _sooner = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
            }

            sooner = _sooner.Task;
            return _dueForNewRoot < due && _consecutiveFailures == 0 ? _dueForNewRoot.Value : due;
        }
    }

    private async Task<bool> TryRenewAsync(CancellationToken cancellationToken)
    {
        try
        {
            using var deadline = new Deadline(_options.AttemptTimeout, _time, cancellationToken);
            using var request = new LeafRequest();
            var signed = await _signer.SignAsync(request.Encode(), deadline.Token).WaitAsync(deadline.Token);
            Accept(request.Complete(signed, _time.GetUtcNow()));
            return true;
        }
        catch (Exception e) when (!cancellationToken.IsCancellationRequested)
        {
            if (e is CryptographicException or InvalidDataException)
            {
                _signer.ReportInvalid();
            }

            Interlocked.Increment(ref _failures);
            _consecutiveFailures++;
            Denial = e is RpcException { StatusCode: StatusCode.PermissionDenied } denied ? denied.Status.Detail : null;
            var reason = e switch
            {
                OperationCanceledException => $"timed out after {_options.AttemptTimeout.TotalSeconds} s",
                RpcException refusal => $"{refusal.StatusCode}: {refusal.Status.Detail}",
                _ => e.Message,
            };
            var left = RemainingLife is { } life ? $"the current certificate expires in {life}" : "no certificate has been issued yet";
            _logger.LogWarning(
                "Certificate request failed (attempt {Attempt}): {Reason}; {Left}.", _consecutiveFailures, reason.TrimEnd('.'), left);
            _renewal.Fail($"Certificate requests fail: {reason.TrimEnd('.')}; {left}.");
            return false;
        }
    }

    private void Accept(WorkloadIdentity identity)
    {
        lock (_publishing)
        {
            _consecutiveFailures = 0;
            Denial = null;
            _renewal.Clear();
            var bundle = BundleFor(identity);
            _dueForNewRoot = IsOfActiveRoot(identity.Leaf, bundle) ? null : _dueForNewRoot;
            Publish(identity with { Bundle = bundle });
            _hasIssued = true;
        }

        _logger.LogInformation("Obtained a certificate for {Id}, valid until {NotAfter:u}.", identity.Id, identity.NotAfter);
    }

    private TrustBundle BundleFor(WorkloadIdentity identity)
    {
        var bundle = _pushedBundle?.TrustDomain == identity.Id.TrustDomain ? _pushedBundle : identity.Bundle;

        // Reusing the instance preserves its verifier's cache.
        return _current is { } before && before.Bundle.HasSameRoots(bundle) ? before.Bundle : bundle;
    }

    /// <summary>Under the lock, so that listeners see identities in the order in which they became current.</summary>
    private void Publish(WorkloadIdentity identity)
    {
        _current = identity;
        _first.TrySetResult(identity);
        try
        {
            Changed?.Invoke(identity);
        }
        catch (Exception e)
        {
            // The certificate is good; a listener's fault must not count as a failed renewal, which would be tried again.
            _logger.LogError(e, "A certificate change handler failed.");
        }

        if (_cache is { } cache)
        {
            _cacheWrites.Run(() => Save(cache, identity));
        }
    }

    private void Save(IdentityCache cache, WorkloadIdentity identity)
    {
        try
        {
            cache.Save(identity);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or CryptographicException)
        {
            _logger.LogWarning("Failed to cache the certificate in {Path}: {Reason}", cache.Path, e.Message);
        }
    }

    private void LoadCache()
    {
        string? reason = null;
        var cached = _cache?.TryLoad(_time.GetUtcNow(), out reason);
        if (reason is not null)
        {
            _logger.LogWarning("Ignoring the cached certificate in {Path}: {Reason}.", _cache!.Path, reason);
        }

        if (cached is null)
        {
            return;
        }

        lock (_publishing)
        {
            Publish(cached with { Bundle = BundleFor(cached) });
        }

        _logger.LogInformation("Loaded the cached certificate for {Id}, valid until {NotAfter:u}.", cached.Id, cached.NotAfter);
    }
}
