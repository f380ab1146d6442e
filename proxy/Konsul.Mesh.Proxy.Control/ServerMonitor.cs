using System.Net.Sockets;
using Konsul.Mesh.Net;
using Konsul.Mesh.Wire.Streaming;

namespace Konsul.Mesh.Proxy.Control;

/// <summary>
/// Health-checks the server that holds the discovery stream. The stream leaves one that is silent or has no leader, but only for one
/// that works; a slow server keeps it. After an outage the monitor cuts the other loops' backoff short.
/// </summary>
internal sealed class ServerMonitor(ServerPool servers, DiscoveryClient discovery, Action serverBack, TimeProvider time)
{
    /// <summary>One check without a leader may be an election.</summary>
    private const int UnhealthyThreshold = 2;

    /// <summary>After this many refused checks the monitor looks for a server by itself, since the stream may be backing off.</summary>
    private const int OutageThreshold = 3;

    private static readonly TimeSpan Interval = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan RetryInterval = TimeSpan.FromSeconds(1);

    /// <summary>A little more than the time between two heartbeats.</summary>
    private static readonly TimeSpan HeartbeatValidity = TimeSpan.FromSeconds(2.25);

    /// <summary>Long enough for <see cref="UnhealthyThreshold"/> checks.</summary>
    private static readonly TimeSpan ErrorValidity = TimeSpan.FromSeconds(5);

    private enum Health
    {
        Healthy,

        /// <summary>The check timed out, but the connection received something else.</summary>
        Slow,

        /// <summary>It has no leader, or fails heartbeats.</summary>
        Unhealthy,
        Silent,

        /// <summary>No connection could be opened.</summary>
        Refused,
    }

    public async Task RunAsync(CancellationToken cancellation)
    {
        var (failures, candidates, pause) = (0, 0, Interval);
        Silence? silence = null;
        var watchdog = new StreamWatchdog();
        servers.Keepalive.Acknowledged += _ =>
        {
            discovery.Pacer.Spread = servers.Keepalive.ReconnectSpread;
            discovery.RecordContact(nextWithin: servers.Keepalive.Interval + Interval);
        };
        while (true)
        {
            await Task.Delay(pause, failures == 0 ? time.OnSharedTick() : time, cancellation);
            if (discovery.Pacer.HoldOff > TimeSpan.Zero)
            {
                pause = Interval;
                continue;
            }

            var state = discovery.State;

            // A denied stream tries one server after another, and is not followed.
            var link = servers.Link(state.Denial is null ? discovery.Server : servers.Preferred);
            servers.ResetSilent(except: link);
            var started = servers.TransportTime.GetTimestamp();
            var validFor = link.LastHeartbeat == 0 ? TimeSpan.Zero : HeartbeatValidity - time.GetElapsedTime(link.LastHeartbeat);
            validFor = TimeSpan.FromTicks(Math.Max(validFor.Ticks, servers.Keepalive.HealthyFor.Ticks));
            var hasHeartbeat = state.Connected && validFor > TimeSpan.Zero;

            // A silent connection is not waited for again: after a partition, TCP retransmits later than a new one connects.
            silence = !hasHeartbeat && silence?.Link == link && !silence.HasEnded ? silence : null;
            var health = hasHeartbeat ? Health.Healthy
                : silence is not null ? Health.Silent
                : await CheckAsync(link, state.Connected, cancellation);
            silence ??= health == Health.Silent ? new Silence(link, started, link.HasLeaderAsync(cancellation)) : null;
            if (health is Health.Healthy or Health.Slow)
            {
                servers.Timeouts.RecordResponse();
                var wasAway = failures > 0 || discovery.State is { Connected: false, Denial: null, Disconnects: > 0 };
                if (wasAway && discovery.Pacer.HoldOff <= TimeSpan.Zero)
                    serverBack();
                if (health == Health.Healthy && watchdog.IsStuck(discovery.State))
                    discovery.Reopen();
                (failures, candidates) = (0, 0);
                pause = hasHeartbeat ? validFor + TimeSpan.FromMilliseconds(10) : Interval;
                continue;
            }

            (failures, pause) = (failures + 1, RetryInterval);
            if (health == Health.Silent && discovery.Server == link.Address)
                discovery.MarkUnresponsive();
            if (health == Health.Silent || (health == Health.Unhealthy ? failures % UnhealthyThreshold == 0 : failures >= OutageThreshold))
            {
                // An election that gave the candidate a leader has probably given this server one too.
                async Task<bool> HasRecovered() => silence?.HasEnded ?? (health == Health.Unhealthy
                    ? await CheckAsync(link, discovery.State.Connected, cancellation) == Health.Healthy
                    : link.Activity.LastReceived > started);
                var isReplaced = await TryReplaceAsync(link, discovery.ServerAfter(++candidates), HasRecovered, cancellation);

                // It may receive again by now, but a heartbeat in flight would still wait for TCP to retransmit.
                if (isReplaced && health == Health.Silent)
                    link.Activity.Abort();

                // Each candidate costs a handshake, and in a large mesh the likely cause is overload.
                pause += isReplaced ? TimeSpan.Zero : discovery.Pacer.Backoff(candidates);
            }
        }
    }

    private async Task<bool> TryReplaceAsync(ServerLink link, string address, Func<Task<bool>> hasRecovered, CancellationToken cancellation)
    {
        // Behind a load balancer or a name with several records, a new connection to the same address can reach another server.
        var isSameAddress = address == link.Address;
        var candidate = isSameAddress ? servers.CreateLink(address) : servers.Link(address);
        try
        {
            var health = await CheckAsync(candidate, hasStream: false, cancellation);
            if (health == Health.Silent && address != discovery.Server)
                servers.Reset(candidate);
            if (health != Health.Healthy || await hasRecovered() || !discovery.TryRedirect(link.Address, address))
                return false;
            if (isSameAddress)
                servers.Replace(link, candidate);
            else
                servers.Reset(link);
            serverBack();
            return true;
        }
        finally
        {
            if (isSameAddress && servers.Link(address) != candidate)
                candidate.Dispose();
        }
    }

    private async Task<Health> CheckAsync(ServerLink link, bool hasStream, CancellationToken cancellation)
    {
        var started = servers.TransportTime.GetTimestamp();
        using var deadline = new Deadline(servers.Timeouts.Scale(ServerLink.SilenceTimeout), servers.TransportTime, cancellation);
        try
        {
            // A probe has no result if the stream has closed meanwhile.
            var hasLeader = (hasStream ? await discovery.ProbeAsync().WaitAsync(deadline.Token) : null)
                ?? await link.HasLeaderAsync(deadline.Token);
            var failsHeartbeats = link.LastServerError > link.LastHeartbeat && time.GetElapsedTime(link.LastServerError) < ErrorValidity;
            return hasLeader && !failsHeartbeats ? Health.Healthy : Health.Unhealthy;
        }
        catch (Exception e) when (e is HttpRequestException or OperationCanceledException)
        {
            cancellation.ThrowIfCancellationRequested();
            if (e.InnerException is SocketException || servers.TransportTime.GetElapsedTime(started) < RetryInterval)
                return Health.Refused;
            if (link.Activity.LastReceived > started)
                return Health.Slow;
            servers.Timeouts.RecordTimeout();
            return Health.Silent;
        }
    }

    /// <summary>
    /// Ends only with a round trip. Each direction retransmits on its own timer, so after a partition a link can receive long before its
    /// heartbeats arrive.
    /// </summary>
    private sealed record Silence(ServerLink Link, long Since, Task RoundTrip)
    {
        public bool HasEnded => RoundTrip.IsCompleted && Link.Activity.LastReceived > Since;
    }
}
