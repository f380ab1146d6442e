using System.Runtime.InteropServices;
using Konsul.Mesh.Model;
using Konsul.Mesh.Proxy.Core.Clusters;
using Konsul.Mesh.Proxy.Core.Identity;
using Konsul.Mesh.Proxy.Core.LoadBalancing;
using Konsul.Mesh.Proxy.Core.Networking;
using Konsul.Mesh.Proxy.Core.Resilience;
using Konsul.Mesh.Proxy.Core.Resilience.AdaptiveConcurrency;
using Konsul.Mesh.Proxy.Core.Routing;
using Konsul.Mesh.Telemetry.Families;

namespace Konsul.Mesh.Proxy.Core.Forwarding.Pipeline;

/// <summary>
/// The retry state of one request: the current endpoint, the endpoints already tried and the timeouts. Once <see cref="TryRetry"/> has
/// returned true the next attempt is certain, so the current response may be discarded.
/// </summary>
internal sealed class RequestAttempts(ProxyRequest request, int maxAttempts, RetryMetrics metrics, TimeProvider time, IRandom random)
{
    private readonly List<EndpointLoad?> _tried = [];
    private ulong? _hash;
    private ClusterState? _cluster;

    /// <summary>The cluster of held endpoints, if the first attempt went there.</summary>
    private ClusterState? _held;
    private ConcurrencyPermit _permit;
    private int _dials;
    private bool _holdsRetrySlot;
    private bool _isFirstTurn;

    public RoutePolicy Policy { get; private set; } = RoutePolicy.Default;

    public EndpointState Endpoint { get; private set; } = null!;

    public PeerLink Link { get; private set; } = null!;

    /// <summary>The cluster that answers for the call. Between held and released endpoints, it is that of the first attempt.</summary>
    public ClusterState Called => _held ?? (Endpoint.Cluster is { IsHeld: true, Parent: { } released } ? released : Endpoint.Cluster);

    /// <summary>Null unless the attempt may be hedged.</summary>
    public RequestHedge? Hedge { get; private set; }

    /// <summary>The timestamp at which the attempt began.</summary>
    public long Started { get; private set; }

    /// <summary>Whether the attempt probes an unresponsive endpoint.</summary>
    public bool IsProbe { get; private set; }

    /// <summary>Null when the policy sets no limit.</summary>
    public RequestTimeouts? Timeouts { get; private set; }

    /// <summary>Whether the last response was thrown away for another attempt.</summary>
    public bool IsResponseDiscarded { get; private set; }

    /// <summary>The result of <see cref="EndpointState.ObserveHead"/> for the last response.</summary>
    public bool AwaitsGrpcStatus { get; private set; }

    /// <summary>Attempts after the first, including a hedge. Set by <see cref="End"/>.</summary>
    public int Retries { get; private set; }

    /// <summary>Whether a failed attempt was followed by another. A hedge does not count.</summary>
    public bool HasRetried { get; private set; }

    /// <summary>The backoff before the next attempt.</summary>
    public TimeSpan Pause { get; private set; }

    private RetryRules Rules => Policy.Rules;

    private Idempotency Idempotency => RetryRules.Of(request.Method, request, request.IsGrpc);

    /// <summary>Takes a permit of the adaptive concurrency limit, until a response is accepted or the request ends.</summary>
    public bool TryAdmit(CircuitBreaker circuit)
    {
        var permit = circuit.TryAdmit();
        _permit = permit.GetValueOrDefault();
        return permit is not null;
    }

    /// <returns>False when the cluster has no available endpoint.</returns>
    public bool TryBegin(ClusterState cluster, RoutePolicy policy)
    {
        (_cluster, Policy, Pause, HasRetried, _held) = (cluster, policy, TimeSpan.Zero, false, null);
        Timeouts = policy.StartTimeouts(time.OnCurrentLoop());
        var hash = cluster.Model.Hash is null ? default : cluster.HashOf(request, request.Target.Query, request.Client);
        if (hash.Cookies.Count > 0)
        {
            request.EditResponse(hash.SetCookies);
        }

        _hash = hash.Value;
        return TryPickFirst();
    }

    /// <summary>Repeats the last step of a <see cref="TryBegin"/> that has failed.</summary>
    public bool TryPickFirst()
    {
        if (Pick(allowRepeat: false) is not { } first)
        {
            return false;
        }

        Use(first);
        _held = first.Cluster.IsHeld ? first.Cluster : null;
        return true;
    }

    public void End()
    {
        ReleaseRetry();
        ReleasePermit(CallResult.Unanswered);
        Timeouts?.Dispose();
        Timeouts = null;
        _cluster = null;
        (Link, Hedge) = (null!, null);
        Retries = Math.Max(0, _tried.Count - 1);
        _tried.Clear();
    }

    /// <summary>Only the first attempt of a safe request without a body may be hedged.</summary>
    private bool MayHedge => _tried.Count == 1 && Idempotency == Idempotency.Safe && request.BodyLength == 0 && !request.IsRepeat;

    /// <returns>The hedge's endpoint, now marked as tried; null if there is none or the retry budget is exhausted.</returns>
    public EndpointState? TryHedge()
    {
        var name = _cluster!.Model.Config.Name;
        if (!IsProbe && !(_holdsRetrySlot = _cluster.Circuit.TryRetry()))
        {
            metrics.Refused(name).Inc();
            return null;
        }

        if (_cluster.Pick(_hash, CollectionsMarshal.AsSpan(_tried)) is not { } other)
        {
            ReleaseRetry();
            return null;
        }

        _tried.Add(other.Load);
        metrics.Hedged(name).Inc();
        return other;
    }

    /// <summary>
    /// Switches to the hedged attempt that won. The elapsed time is recorded as the first endpoint's latency, unless that attempt probed an
    /// unresponsive endpoint.
    /// </summary>
    public void UseHedge(EndpointState other, PeerLink link, int dials, long started)
    {
        if (!IsProbe)
        {
            var now = time.GetTimestamp();
            Endpoint.Load.RecordResponse(now - Started, now);
        }

        (Endpoint, Link, _dials, Started) = (other, link, dials, started);
        metrics.HedgesWon(_cluster!.Model.Config.Name).Inc();
    }

    /// <summary>Begins an attempt. The caller ends the request on the endpoint, releases the link and disposes the hedge.</summary>
    public void Start(PeerCredentials credentials)
    {
        Link = Endpoint.AcquireLink(credentials);
        (Started, _dials, IsResponseDiscarded) = (time.GetTimestamp(), Link.Dials, false);
        IsProbe = Endpoint.BeginRequest(Started);
        Timeouts?.Begin();

        // Hedge a probe, so that the caller does not wait for an endpoint that is probably hung.
        var delay = Policy.Retry.HedgeDelay == TimeSpan.Zero && IsProbe ? Endpoint.Health.Responses.Deadline : Policy.Retry.HedgeDelay;
        Hedge = delay > TimeSpan.Zero && MayHedge ? new RequestHedge(this, credentials, delay, time) : null;
    }

    /// <summary>Evaluates the response headers.</summary>
    /// <returns>False when the response is discarded for a retry.</returns>
    public bool Accepts(int status, string? flags, int? grpcStatus)
    {
        var now = time.GetTimestamp();
        if (flags is "UF" or "UH" or "OM")
        {
            Endpoint.BackOff(now);
        }
        else
        {
            Endpoint.RecordLatency(Latency(now), Outcomes.IsError(status, grpcStatus), now);
        }

        // An instance that sheds calls is working as fast as it can. Ejecting it would only overload the others.
        AwaitsGrpcStatus = flags is not "UO" && Endpoint.ObserveHead(status, request.IsGrpc, grpcStatus, now);

        var outcome = flags is null && !Rules.IsRetriableStatus(status) && !Rules.IsRetriableGrpcStatus(grpcStatus)
            ? AttemptOutcome.Final
            : Rules.Classify(status, flags, grpcStatus, Idempotency);
        if (outcome == AttemptOutcome.Final)
        {
            Endpoint.Load.RecordAttempt(isRetriableFailure: false);
        }
        else if (TryRetry(outcome))
        {
            IsResponseDiscarded = true;
            return false;
        }

        ReleasePermit(Outcomes.ResultOf(status, grpcStatus));
        Timeouts?.ResponseStarted();
        return true;
    }

    /// <summary>Decides whether to retry, and picks the endpoint.</summary>
    public bool TryRetry(AttemptOutcome outcome)
    {
        if (outcome != AttemptOutcome.Final)
        {
            Endpoint.Load.RecordAttempt(isRetriableFailure: true);
        }

        var isShed = outcome == AttemptOutcome.Shed;
        var nothingDone = isShed || outcome is AttemptOutcome.Unsent or AttemptOutcome.Unprocessed;
        var own = maxAttempts - 1;
        var retries = nothingDone ? Math.Max(own, Rules.MaxRetries ?? 0) : Rules.MaxRetries ?? own;
        ReleaseRetry();
        var isExtra = _tried.Count > retries;
        var isLast = (isExtra && isShed) || ((isExtra || request.IsRepeat) && !nothingDone);
        if (isLast || !Rules.Allow(outcome, Idempotency) || !request.CanReplay)
        {
            return false;
        }

        // The client gets this attempt's result if the request would time out during the backoff.
        var backoff =
            Policy.Retry.Backoff is { Ticks: > 0 } minimum ? BackOff.AtLeast(minimum, _tried.Count, random.NextDouble()) : default;
        var isTooLate = backoff > TimeSpan.Zero && Policy.RequestTimeout > TimeSpan.Zero
            && time.GetElapsedTime(request.Started) + backoff >= Policy.RequestTimeout;
        if (isTooLate && !nothingDone)
        {
            return false;
        }

        var mayRepeat = !isShed
            && (outcome != AttemptOutcome.Unsent || Redial.IsWorthwhile(Endpoint, Started, Rules.MaxRetries is not null, time));
        var next = isExtra ? _cluster!.PickExtra(_hash, CollectionsMarshal.AsSpan(_tried)) : Pick(allowRepeat: mayRepeat && !isTooLate);
        if (next is null)
        {
            return false;
        }

        var name = _cluster!.Model.Config.Name;
        var isExempt = (nothingDone && !isShed) || OnlyMovesLoad(next);
        if (!isExempt && !(_holdsRetrySlot = _cluster.Circuit.TryRetry()))
        {
            metrics.Refused(name).Inc();
            return false;
        }

        var retry = _tried.Count;
        Use(next);
        HasRetried = true;
        metrics.Made(name).Inc();
        Pause = nothingDone && _isFirstTurn ? TimeSpan.Zero
            : backoff > TimeSpan.Zero ? backoff
            : BackOff.Before(retry, random.NextDouble());
        return true;
    }

    /// <summary>Whether a retry on this endpoint is exempt from the <see cref="RetryBudget"/>.</summary>
    private bool OnlyMovesLoad(EndpointState next)
    {
        var isUntried = !_tried.Contains(next.Load);
        return (isUntried && RetryBudget.IsHealthy(next.Load)) || Endpoint.Reachability.IsCutOff;
    }

    /// <summary>
    /// Prefers an untried endpoint. If repeats are allowed, falls back to any but the last one, and then to the last one.
    /// </summary>
    private EndpointState? Pick(bool allowRepeat)
    {
        var tried = CollectionsMarshal.AsSpan(_tried);
        var picked = (tried.IsEmpty ? request.Affinity?.EndpointIn(_cluster!) : null)
            ?? _cluster!.Pick(_hash, tried, request.BodyLength);
        if (allowRepeat)
        {
            picked ??= _cluster!.Pick(_hash, tried[^1..]) ?? _cluster.Pick(_hash, []);
        }

        return picked;
    }

    private void Use(EndpointState picked)
    {
        Endpoint = picked;
        request.Affinity?.Remember(_cluster!, picked);
        _isFirstTurn = _tried.Count == 0 || !_tried.Contains(picked.Load);
        _tried.Add(picked.Load);
    }

    /// <returns>Null when the request had to wait for a handshake.</returns>
    private long? Latency(long now) => Link.Dials == _dials ? now - Started : null;

    private void ReleasePermit(CallResult result)
    {
        if (_permit.Owner is not null)
        {
            _permit.Release(result, time.GetTimestamp());
            _permit = default;
        }
    }

    private void ReleaseRetry()
    {
        if (_holdsRetrySlot)
        {
            _holdsRetrySlot = false;
            _cluster!.Circuit.EndRetry();
        }
    }
}
