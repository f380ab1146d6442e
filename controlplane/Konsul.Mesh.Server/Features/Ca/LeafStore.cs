using System.Security.Cryptography;
using Konsul.Mesh.Api.Authorization;
using Konsul.Mesh.Api.Errors;
using Konsul.Mesh.Api.Http;
using Konsul.Mesh.Api.Scheduling;
using Konsul.Mesh.Model;
using Konsul.Mesh.Model.Identity;
using Konsul.Mesh.State;

namespace Konsul.Mesh.Server.Features.Ca;

/// <summary>
/// The leaves of <c>/v1/agent/connect/ca/leaf/:svc</c>: one per service, in memory only, issued on first request. A request or blocking
/// query renews a leaf at 50% to 70% of its lifetime, or within <see cref="RenewalSchedule.RootSpread"/> of a root change.
/// </summary>
internal sealed class LeafStore : IDisposable
{
    /// <summary>More than one node's services. The least recently renewed leaf is evicted first.</summary>
    public const int MaxEntries = 4096;

    private readonly Lock _lock = new();
    private readonly Dictionary<string, LeafEntry> _entries = new(StringComparer.Ordinal);
    private readonly LeafIssuer _issuer;
    private readonly SharedDeadlines _deadlines;
    private readonly Func<ulong> _stateIndex;
    private readonly IRandom _random;
    private readonly TimeProvider _time;
    private readonly CancellationToken _closing;
    private CancellationTokenSource _signerChanged = new();
    private ulong _index;

    public LeafStore(
        LeafIssuer issuer, SharedDeadlines deadlines, Func<ulong> stateIndex, IRandom random, TimeProvider time, CancellationToken closing)
    {
        (_issuer, _deadlines, _stateIndex, _random, _time, _closing) = (issuer, deadlines, stateIndex, random, time, closing);
        issuer.SignerChanged += WakeWaiters;
    }

    /// <summary>The current leaf; with an index, waits until a newer one is due, as long as the query allows.</summary>
    public async Task<LeafEntry> GetAsync(ApiContext context, string service)
    {
        var entry = Current(service);
        if (context.Read.MinIndex == 0 || entry.Index != context.Read.MinIndex)
            return entry;

        context.Blocked = true;
        var started = _time.GetTimestamp();
        while (entry.Index == context.Read.MinIndex && !_closing.IsCancellationRequested
            && context.Read.Wait - _time.GetElapsedTime(started) is { Ticks: > 0 } left)
        {
            var untilRenewal = entry.RenewAt - _time.GetUtcNow();
            using var over = _deadlines.After(Max(untilRenewal < left ? untilRenewal : left, TimeSpan.FromMilliseconds(1)));
            using var stop = CancellationTokenSource.CreateLinkedTokenSource(context.Aborted, _closing, over.Token, SignerChanged(entry));

            // Reauthorize, because a change made before subscribing would not wake this query.
            context.Access.Renew();
            await Task.Delay(Timeout.InfiniteTimeSpan, _time, stop.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            context.Aborted.ThrowIfCancellationRequested();
            context.Access.Renew();
            entry = Current(service);
        }

        return entry;
    }

    /// <summary>An ACL change may affect the tokens of blocked queries.</summary>
    public void Follow(StateChange change)
    {
        if (change.Restored || change.Topics.Any(AclTopics.All.Contains))
            WakeWaiters();
    }

    /// <summary>Wakes all blocked queries.</summary>
    private void WakeWaiters()
    {
        CancellationTokenSource before;
        lock (_lock)
        {
            (before, _signerChanged) = (_signerChanged, new CancellationTokenSource());
        }

        // Not disposed: queries may still link to its token.
        _ = before.CancelAsync();
    }

    public void Dispose() => _issuer.SignerChanged -= WakeWaiters;

    private LeafEntry Current(string service)
    {
        lock (_lock)
        {
            var now = _time.GetUtcNow();
            if (_entries.TryGetValue(service, out var entry) && entry.Issued.NotBefore <= now && now < Due(ref entry))
                return entry;
            var made = Make(service);
            if (_entries.Count >= MaxEntries && entry is null)
                _entries.Remove(_entries.Values.MinBy(e => e.RenewAt)!.Service);
            return _entries[service] = made;
        }
    }

    /// <summary>The renewal time, rescheduled once if the signing root has changed.</summary>
    private DateTimeOffset Due(ref LeafEntry entry)
    {
        var signer = _issuer.Authority.Root.KeyId;
        if (entry.Signer != signer)
        {
            var soon = _time.GetUtcNow() + (RenewalSchedule.RootSpread * _random.NextDouble());
            entry = entry with { Signer = signer, RenewAt = soon < entry.RenewAt ? soon : entry.RenewAt };
            _entries[entry.Service] = entry;
        }

        return entry.RenewAt;
    }

    /// <summary>Already canceled if the signing root has changed since the entry was updated.</summary>
    private CancellationToken SignerChanged(LeafEntry entry)
    {
        lock (_lock)
        {
            return entry.Signer == _issuer.Authority.Root.KeyId ? _signerChanged.Token : new CancellationToken(canceled: true);
        }
    }

    private LeafEntry Make(string service)
    {
        using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        var signer = _issuer.Authority.Root.KeyId;
        var result = _issuer.TrySign(key, _issuer.IdOf(service), $"the HTTP API for {service}") ??
            throw new ApiException(429, "rate limit exceeded, try again later or against a different server");
        if (result.Certificate is not { } issued)
            throw ApiException.Failed(result.Reason);
        _index = Math.Max(_stateIndex(), _index + 1);
        return new LeafEntry(
            service, issued, LeafEntry.Pem(key), RenewalSchedule.RenewAt(issued.NotBefore, issued.NotAfter, _random), _index, signer);
    }

    private static TimeSpan Max(TimeSpan a, TimeSpan b) => a > b ? a : b;
}
