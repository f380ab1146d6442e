using Konsul.Mesh.Proxy.Core.Clusters;
using Konsul.Mesh.Proxy.Core.Identity;

namespace Konsul.Mesh.Proxy.Core.Forwarding.Pipeline;

/// <summary>
/// Request hedging: if the first attempt of a safe request has no response after a delay, sends a second one to another endpoint. The first
/// successful response wins and the other attempt is canceled.
/// </summary>
internal sealed class RequestHedge(RequestAttempts attempts, PeerCredentials credentials, TimeSpan delay, TimeProvider time) : IDisposable
{
    private (EndpointState Endpoint, PeerLink Link)? _other;

    /// <param name="send">Sends the request and waits for the response headers. No call is pending when this completes.</param>
    public async Task<T> SendAsync<T>(Func<PeerLink, CancellationToken, Task<T>> send, Func<T, int> statusOf, CancellationToken limit)
        where T : IDisposable
    {
        using var endFirst = CancellationTokenSource.CreateLinkedTokenSource(limit);
        var first = send(attempts.Link, endFirst.Token);
        await ((Task)first).WaitAsync(delay, time, limit).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (first.IsCompleted || limit.IsCancellationRequested || attempts.TryHedge() is not { } other)
        {
            return await first;
        }

        var (link, started) = (other.AcquireLink(credentials), time.GetTimestamp());
        (_other, var dials) = ((other, link), link.Dials);
        other.BeginRequest(started);
        using var endSecond = CancellationTokenSource.CreateLinkedTokenSource(limit);
        var second = send(link, endSecond.Token);
        var sooner = await Task.WhenAny(first, second);
        var later = sooner == first ? second : first;
        var winner = await IsGoodAsync(sooner) || !await IsGoodAsync(later) ? sooner : later;
        if (winner == second)
        {
            attempts.UseHedge(other, link, dials, started);
            await DiscardAsync(first, endFirst);
        }
        else
        {
            await DiscardAsync(second, endSecond);
            Dispose();
        }

        return await winner;

        // A 429 speaks for one instance, so the other may still answer.
        async Task<bool> IsGoodAsync(Task<T> response) => await SucceedsAsync(response) && statusOf(await response) is < 500 and not 429;
    }

    public void Dispose()
    {
        _other?.Endpoint.EndRequest();
        _other?.Link.Release();
        _other = null;
    }

    private static async Task DiscardAsync<T>(Task<T> loser, CancellationTokenSource end) where T : IDisposable
    {
        await end.CancelAsync();
        if (await SucceedsAsync(loser))
        {
            (await loser).Dispose();
        }
    }

    private static async Task<bool> SucceedsAsync(Task response)
    {
        await response.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        return response.IsCompletedSuccessfully;
    }
}
