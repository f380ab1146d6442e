using Konsul.Mesh.Wire.Streaming;

namespace Konsul.Mesh.Proxy.Control;

/// <summary>
/// Health-checks the server that holds the discovery stream, and moves the stream off one that hangs or has lost its leader and would
/// serve stale configuration. During an outage it cuts the other loops' backoff short as soon as a server is back.
/// </summary>
internal sealed class ServerMonitor(ServerPool servers, Func<DiscoveryState> stream, Action serverBack, TimeProvider time)
{
    /// <summary>One check without a leader may be an election.</summary>
    private const int LeaderlessThreshold = 2;

    private static readonly TimeSpan Interval = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan RetryInterval = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan RequestTimeout = TimeSpan.FromSeconds(3);

    public async Task RunAsync(CancellationToken cancellation)
    {
        for (var failures = 0; ;)
        {
            await Task.Delay(failures == 0 ? Interval : RetryInterval, time, cancellation);
            var state = stream();
            var link = servers.Link(state.Connected ? state.Server : servers.Preferred);
            var hasLeader = await HasLeaderAsync(link, state.Connected ? RequestTimeout : ServerLink.ConnectTimeout, cancellation);
            if (hasLeader == true)
            {
                if (failures > 0 || stream() is { Connected: false, Denial: null, Disconnects: > 0 })
                    serverBack();
                failures = 0;
            }
            else if (++failures % LeaderlessThreshold == 0 || hasLeader is null)
            {
                servers.Reset(link);
            }
        }
    }

    /// <returns>Null without a response.</returns>
    private async Task<bool?> HasLeaderAsync(ServerLink link, TimeSpan timeout, CancellationToken cancellation)
    {
        using var deadline = new CancellationTokenSource(timeout, time);
        using var either = CancellationTokenSource.CreateLinkedTokenSource(deadline.Token, cancellation);
        using var request = new HttpRequestMessage();
        try
        {
            // Any status counts: an operator may have blocked the path.
            using var response = await link.SendAsync(request, "/v1/status/leader", either.Token);
            return (await response.Content.ReadAsStringAsync(either.Token)).Trim() != "\"\"";
        }
        catch (Exception e) when (e is HttpRequestException or OperationCanceledException)
        {
            cancellation.ThrowIfCancellationRequested();
            return null;
        }
    }
}
