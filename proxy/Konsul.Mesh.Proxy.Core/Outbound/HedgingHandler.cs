using Konsul.Mesh.Http.Messages;
using Konsul.Mesh.Proxy.Core.Clusters;
using Konsul.Mesh.Proxy.Core.Forwarding.Yarp;
using Konsul.Mesh.Proxy.Core.Identity;
using Konsul.Mesh.Proxy.Core.Routing;

namespace Konsul.Mesh.Proxy.Core.Outbound;

/// <summary>
/// Request hedging: if the first attempt of a safe request has no response after a delay, sends a second one to another endpoint. The first
/// successful response wins and the other attempt is canceled.
/// </summary>
internal sealed class HedgingHandler : HttpMessageHandler
{
    private readonly TimeProvider _time;
    private readonly RequestAttempts _attempts;
    private readonly PeerLink _link;
    private readonly PeerCredentials _credentials;
    private readonly TimeSpan _delay;
    private EndpointState? _other;
    private PeerLink? _otherLink;

    private HedgingHandler(RequestAttempts attempts, PeerLink link, PeerCredentials credentials, TimeSpan delay, TimeProvider time)
    {
        (_attempts, _link, _credentials, _delay, _time) = (attempts, link, credentials, delay, time);
        Invoker = new HttpMessageInvoker(this, disposeHandler: false);
    }

    public HttpMessageInvoker Invoker { get; }

    /// <returns>Null when the attempt on <paramref name="link"/> is not to be hedged.</returns>
    public static HedgingHandler? Of(
        RequestContext context, RoutePolicy policy, PeerLink link, PeerCredentials credentials, TimeProvider time)
    {
        var (attempts, delay) = (context.Attempts, policy.Retry.HedgeDelay);
        if (delay == TimeSpan.Zero && attempts.IsProbe)
        {
            // Hedge a probe, so that the caller does not wait for an endpoint that is probably hung.
            delay = attempts.Endpoint.Load.ResponseDeadline;
        }

        return delay > TimeSpan.Zero && attempts.MayHedge && context.IsOrdinary
            ? new HedgingHandler(attempts, link, credentials, delay, time)
            : null;
    }

    protected override async Task<HttpResponseMessage> SendAsync(HttpRequestMessage request, CancellationToken cancellationToken)
    {
        using var endFirst = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        var first = _link.Streams.SendAsync(request, endFirst.Token);
        if (await CompletesInTimeAsync(first, cancellationToken) || _attempts.TryHedge() is not { } other)
        {
            return await first;
        }

        var (link, started) = (other.AcquireLink(_credentials), _time.GetTimestamp());
        (_other, _otherLink) = (other, link);
        other.BeginRequest(started);
        var dials = link.Dials;
        using var endSecond = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        using var copy = Copy(request);
        var second = link.Streams.SendAsync(copy, endSecond.Token);
        var heard = await BetterAsync(first, second);
        if (heard == second)
        {
            _attempts.UseHedge(other, link, dials, started);
            await endFirst.CancelAsync();
            _ = DiscardAsync(first);
        }
        else
        {
            await endSecond.CancelAsync();
            _ = DiscardAsync(second);
            ReleaseHedge();
        }

        return await heard;
    }

    protected override void Dispose(bool disposing)
    {
        ReleaseHedge();
        base.Dispose(disposing);
    }

    private static async Task<Task<HttpResponseMessage>> BetterAsync(Task<HttpResponseMessage> first, Task<HttpResponseMessage> second)
    {
        var sooner = await Task.WhenAny(first, second);
        if (await IsGoodAsync(sooner))
        {
            return sooner;
        }

        var later = sooner == first ? second : first;
        await ((Task)later).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        return await IsGoodAsync(later) ? later : sooner;
    }

    /// <param name="response">Must be completed.</param>
    private static async ValueTask<bool> IsGoodAsync(Task<HttpResponseMessage> response) =>
        response.IsCompletedSuccessfully && (int)(await response).StatusCode < 500;

    /// <summary>Disposes the losing attempt's response, if one arrives.</summary>
    private static async Task DiscardAsync(Task<HttpResponseMessage> loser)
    {
        await ((Task)loser).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (loser.IsCompletedSuccessfully)
        {
            (await loser).Dispose();
        }
    }

    private static HttpRequestMessage Copy(HttpRequestMessage request)
    {
        var copy = new HttpRequestMessage(request.Method, request.RequestUri) { Version = request.Version, VersionPolicy = request.VersionPolicy };
        foreach (var (name, values) in request.Headers.NonValidated)
        {
            copy.Headers.TryAddWithoutValidation(name, values);
        }

        copy.SetSendOptions(request.GetSendOptions());
        return copy;
    }

    private async Task<bool> CompletesInTimeAsync(Task first, CancellationToken cancellation)
    {
        using var over = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
        await Task.WhenAny(first, Task.Delay(_delay, _time, over.Token));
        await over.CancelAsync();
        return first.IsCompleted;
    }

    private void ReleaseHedge()
    {
        if (_other is { } other)
        {
            _other = null;
            other.EndRequest();
            _otherLink!.Release();
        }
    }
}
