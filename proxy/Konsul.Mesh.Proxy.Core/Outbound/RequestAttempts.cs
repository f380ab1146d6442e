using System.Runtime.InteropServices;
using Konsul.Mesh.Proxy.Core.AppClient;
using Konsul.Mesh.Proxy.Core.FastLane;
using Konsul.Mesh.Proxy.Core.Http;
using Konsul.Mesh.Proxy.Core.Identity;
using Konsul.Mesh.Proxy.Core.LoadBalancing;
using Konsul.Mesh.Proxy.Core.Resilience;
using Konsul.Mesh.Proxy.Core.Routing;
using Microsoft.AspNetCore.Http.Features;

namespace Konsul.Mesh.Proxy.Core.Outbound;

/// <summary>
/// The attempts of one request: whose turn it is, whether the answer is taken, whether there is a further attempt. Reused with the request's
/// context. Invariant: once <see cref="TryGoOn"/> has said yes, the next attempt is certain, so an answer may be thrown away for it.
/// </summary>
internal sealed class RequestAttempts(EngineContext engine, RequestContext context)
{
    private readonly List<EndpointLoad?> _tried = [];
    private ulong? _hash;
    private ClusterState? _cluster;
    private RetryRules _rules = RoutePolicy.Default.Rules;
    private Repeatability _request;
    private PeerLink? _link;
    private int _dials;
    private bool _spends;
    private bool _isFirstTurn;

    public EndpointState Endpoint { get; private set; } = null!;

    /// <summary>What the fast lane has begun: the first attempt is to go on with it.</summary>
    public BegunRequest? Begun { get; set; }

    /// <summary>When the attempt began, timestamp.</summary>
    public long Started { get; private set; }

    /// <summary>Whether the attempt finds out if an instance that was silent for long still answers.</summary>
    public bool IsTry { get; private set; }

    /// <summary>Null when the policy sets no limit.</summary>
    public AttemptLimits? Limits { get; private set; }

    /// <summary>Whether the last answer was thrown away for another attempt.</summary>
    public bool IsAnswerRefused { get; private set; }

    /// <summary>Pause before the attempt that comes.</summary>
    public TimeSpan Pause { get; private set; }

    /// <returns>False when the cluster has no instance to ask.</returns>
    public bool TryBegin(ClusterState cluster, RoutePolicy policy)
    {
        _cluster = cluster;
        _rules = policy.Rules;
        _request = RetryRules.Of(context.Http.Request);
        Limits = Begun?.Limits ?? AttemptLimits.Of(policy, engine.Timers);
        Pause = TimeSpan.Zero;
        _hash = _cluster.HashOf(context.Http);
        _cluster.Retries.Enter();
        return TryPick(mayAskAgain: false);
    }

    public void End()
    {
        _cluster!.Retries.Leave();
        ReturnPlace();
        Limits?.Dispose();
        Limits = null;
        _cluster = null;
        _link = null;
        _tried.Clear();
    }

    /// <summary>Whether somebody else may be asked at the same time: a first attempt that does nothing when it is made twice.</summary>
    public bool MayHedge =>
        _tried.Count == 1 && _request == Repeatability.Safe && context.Http.Features.Get<IHttpRequestBodyDetectionFeature>() is { CanHaveBody: false };

    /// <returns>Who; null when there is nobody, or the budget of retries is used up. It had its turn then.</returns>
    public EndpointState? TryHedge()
    {
        var name = _cluster!.Model.Config.Name;
        if (!IsTry && !(_spends = _cluster.Retries.TryTake()))
        {
            engine.Metrics.Retries.Refused(name).Increment();
            return null;
        }

        if (_cluster.Pick(_hash, CollectionsMarshal.AsSpan(_tried)) is not { } other)
        {
            ReturnPlace();
            return null;
        }

        _tried.Add(other.Load);
        engine.Metrics.Retries.Hedged(name).Increment();
        return other;
    }

    /// <summary>The answer comes from who was asked as well. How slow the first one is, is known by now as well as it will be; who was silent before still is.</summary>
    public void Hear(EndpointState other, PeerLink link, int dials, long started)
    {
        if (!IsTry)
        {
            var now = engine.Time.GetTimestamp();
            Endpoint.Load.Answered(now - Started, now);
        }

        (Endpoint, _link, _dials, Started) = (other, link, dials, started);
        engine.Metrics.Retries.HedgesHeard(_cluster!.Model.Config.Name).Increment();
    }

    /// <summary>An attempt begins; the caller ends it at the endpoint's load, and releases the link.</summary>
    public PeerLink Start(PeerCredentials credentials)
    {
        var now = engine.Time.GetTimestamp();
        IsAnswerRefused = false;
        _link = Begun?.Link ?? Endpoint.Hold(credentials);
        _dials = _link.Dials;
        Started = Begun?.Started ?? now;
        Begun = null;
        IsTry = Endpoint.Load.Begin(now);
        return _link;
    }

    /// <summary>The head of an answer came.</summary>
    /// <returns>False when it is thrown away and another attempt follows.</returns>
    public bool Takes(HttpResponseMessage answer, long now)
    {
        Endpoint.Time(Latency(now), now);
        Endpoint.Observe(answer, now);

        var outcome = _rules.Judge(answer, _request);
        if (outcome != AttemptOutcome.Final && TryGoOn(outcome))
        {
            IsAnswerRefused = true;
            return false;
        }

        Limits?.AnswerBegan();
        return true;
    }

    /// <summary>The same for a whole answer, if nothing about it needs a closer look.</summary>
    /// <returns>False when it does: nothing has happened yet.</returns>
    public bool TakesGood(ResponseHead head, long now)
    {
        if (head.Status >= 500 || _rules.IsUnwanted(head.Status) || head.Has(ErrorAnswer.FlagsHeader))
        {
            return false;
        }

        Endpoint.AnsweredWell(Latency(now), now);
        return true;
    }

    /// <summary>Decides whether there is a further attempt, and with whom.</summary>
    public bool TryGoOn(AttemptOutcome outcome)
    {
        var nothingDone = outcome is AttemptOutcome.Unsent or AttemptOutcome.Unprocessed;
        var own = engine.Options.MaxAttempts - 1;
        var retries = nothingDone ? Math.Max(own, _rules.MaxRetries ?? 0) : _rules.MaxRetries ?? own;
        ReturnPlace();
        if (_tried.Count > retries || !_rules.Allow(outcome, _request) || !context.Body.CanRewind)
        {
            return false;
        }

        var name = _cluster!.Model.Config.Name;
        if (!nothingDone && !(_spends = _cluster.Retries.TryTake()))
        {
            engine.Metrics.Retries.Refused(name).Increment();
            return false;
        }

        var retry = _tried.Count;
        if (!TryPick(mayAskAgain: outcome != AttemptOutcome.Unsent))
        {
            return false;
        }

        engine.Metrics.Retries.Made(name).Increment();
        Pause = nothingDone && _isFirstTurn ? TimeSpan.Zero : BackOff.Before(retry, engine.Random.NextDouble());
        return true;
    }

    /// <summary>Somebody who had no turn yet; else, if they may be asked again, anybody but the last one; else the last one.</summary>
    private bool TryPick(bool mayAskAgain)
    {
        var tried = CollectionsMarshal.AsSpan(_tried);
        var picked = Begun?.Endpoint ?? _cluster!.Pick(_hash, tried);
        if (mayAskAgain)
        {
            picked ??= _cluster!.Pick(_hash, tried[^1..]) ?? _cluster.Pick(_hash, []);
        }

        if (picked is null)
        {
            return false;
        }

        Endpoint = picked;
        _isFirstTurn = !_tried.Contains(picked.Load);
        _tried.Add(picked.Load);
        return true;
    }

    /// <returns>Null when the request had to wait for a handshake.</returns>
    private long? Latency(long now) => _link!.Dials == _dials ? now - Started : null;

    private void ReturnPlace()
    {
        if (_spends)
        {
            _spends = false;
            _cluster!.Retries.Return();
        }
    }
}
