using Konsul.Mesh.Wire.Streaming;

namespace Konsul.Mesh.Proxy.Control;

/// <summary>
/// Health-checks the server that holds the discovery stream, and moves the stream off one that hangs or has lost its leader and would
/// serve stale configuration. During an outage it cuts the other loops' backoff short as soon as a server is back.
/// </summary>
internal sealed class ServerMonitor(ServerPool servers, DiscoveryClient discovery, Action serverBack, TimeProvider time)
{
    /// <summary>One check without a leader may be an election.</summary>
    private const int LeaderlessThreshold = 2;

    /// <summary>After this many failed checks the monitor looks for a server by itself, since the stream may be backing off.</summary>
    private const int OutageThreshold = 3;

    private static readonly TimeSpan Interval = TimeSpan.FromSeconds(2);

    /// <summary>A little more than the time between two heartbeats.</summary>
    private static readonly TimeSpan HeartbeatValidity = TimeSpan.FromSeconds(2.5);

    /// <summary>A check that fails after this has met silence and not a refusal, whichever timeout on its connection ended it.</summary>
    private static readonly TimeSpan Silence = TimeSpan.FromSeconds(1);

    private static readonly TimeSpan RetryInterval = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan RequestTimeout = TimeSpan.FromSeconds(3);

    public async Task RunAsync(CancellationToken cancellation)
    {
        for (var failures = 0; ;)
        {
            await Task.Delay(failures == 0 ? Interval : RetryInterval, time, cancellation);
            var state = discovery.State;

            // While the stream moves to another server, share its connection instead of opening a second one.
            var followsStream = state.Connected || (failures < OutageThreshold && state.Denial is null);
            var link = servers.Link(followsStream ? discovery.Server : servers.Preferred);
            var started = time.GetTimestamp();
            var hasLeader = state.Connected && link.LastHeartbeat != 0 && time.GetElapsedTime(link.LastHeartbeat) < HeartbeatValidity
                ? true
                : await HasLeaderAsync(link, state.Connected ? RequestTimeout : ServerLink.ConnectTimeout, cancellation);
            if (hasLeader is not null)
                servers.Timeouts.RecordResponse();
            else if (time.GetElapsedTime(started) >= Silence)
                servers.Timeouts.RecordTimeout();

            if (hasLeader == true)
            {
                if (failures > 0 || discovery.State is { Connected: false, Denial: null, Disconnects: > 0 })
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
        using var deadline = new CancellationTokenSource(servers.Timeouts.Scale(timeout), time);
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
