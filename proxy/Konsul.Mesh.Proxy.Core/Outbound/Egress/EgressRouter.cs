using System.Net;
using Konsul.Mesh.Model.Egress;
using Konsul.Mesh.Proxy.Core.Forwarding.Tcp;
using Konsul.Mesh.Proxy.Core.Listeners;
using Konsul.Mesh.Proxy.Core.Listeners.Capture;
using Konsul.Mesh.Telemetry.Families;
using Konsul.Mesh.Transport.Sockets;
using Microsoft.Extensions.Logging;

namespace Konsul.Mesh.Proxy.Core.Outbound.Egress;

/// <summary>Matches a captured connection that leaves the mesh to a Destination, or else passes it through or denies it.</summary>
internal sealed class EgressRouter(
    OriginalDestinationProxy direct, PlaintextClusters plaintext, PassthroughTraffic traffic, ResolvedNames names, TimeProvider time,
    ILogger log)
{
    private static readonly TimeSpan ShortWait = TimeSpan.FromMilliseconds(100);
    private static readonly TimeSpan LongWait = TimeSpan.FromSeconds(1);

    /// <summary>For a silent client that would be denied otherwise.</summary>
    private static readonly TimeSpan LastWait = TimeSpan.FromSeconds(10);

    /// <summary>For a connection pool that opens a connection before it has a request.</summary>
    private static readonly TimeSpan PoolWait = TimeSpan.FromMinutes(1);

    private readonly OpenTcpConnections _passing = new();

    /// <summary>Traffic within a pod is neither restricted nor reported.</summary>
    public Task RelayWithinPodAsync(SocketStream client, IPEndPoint destination) =>
        direct.RelayAsync(client, [destination], upstream => TcpRelay.BetweenAsync(client, upstream, client.Budget, null, default));

    /// <summary>Finds the Destination of a connection. If there is none, it relays or resets the connection.</summary>
    /// <remarks>
    /// The socket gives only an address, but most Destinations list host names. So the router peeks at the client's first bytes, and
    /// tries in order: the host that they name (SNI or a Host header), the dialed address, and, only if they name no host, the listed names
    /// that resolve to that address. The first wait is short, because in some protocols the server speaks first. An unmatched connection
    /// passes through, or is denied if the mesh allows only its own destinations. Either way, a slow client gets one more chance to name
    /// a Destination. Two invariants hold throughout: no byte is consumed or sent upstream before the decision is final, and a connection
    /// is never delayed on its way out if no Destination on its port has a name.
    /// </remarks>
    /// <returns>The match, with the client's bytes unread; null if the connection has ended.</returns>
    public async Task<Match?> RouteAsync(ListenerState listener, CaptureModel capture, SocketStream client, IPEndPoint destination)
    {
        var candidates = new DestinationCandidates(capture, destination);
        var match = candidates.HasNames ? await MatchByNameAsync(candidates, client, capture.MeshOnly) : candidates.MatchAddress();
        if (match is not null)
        {
            return match;
        }

        return capture.MeshOnly
            ? await MatchLateOrDenyAsync(listener, client, candidates)
            : await PassThroughAsync(listener, client, candidates, plaintext.TargetsOf(capture, destination));
    }

    /// <param name="deniesPassthrough">Ends the connections that pass through.</param>
    public void Sweep(bool deniesPassthrough)
    {
        names.Sweep();
        traffic.Sweep();
        if (deniesPassthrough)
        {
            _passing.AbortAll();
        }
    }

    /// <summary>How long a client may take to name its host. FTP, SSH, SMTP, POP3, IMAP, MySQL and NATS servers speak first.</summary>
    private static TimeSpan WaitOn(int port) => port switch
    {
        21 or 22 or 25 or 110 or 143 or 587 or 3306 or 4222 => TimeSpan.Zero,
        80 or 443 => LongWait,
        _ => ShortWait,
    };

    /// <summary>Waits until the client or the server has something to read, and consumes nothing.</summary>
    /// <returns>Whether the client has sent something or closed.</returns>
    private static async Task<bool> WaitForEitherAsync(SocketStream client, SocketStream upstream)
    {
        if (client.IsDataAvailable)
        {
            return true;
        }

        using var decided = new CancellationTokenSource();
        var clientRead = WaitForDataAsync(client);
        Task[] reads = [clientRead, WaitForDataAsync(upstream)];
        await Task.WhenAny(reads);

        // Both reads must have ended before the relay starts its own. A canceled one is no error, but a failed one is.
        await decided.CancelAsync();
        await Task.WhenAll(reads).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        await Task.WhenAll(reads.Where(read => read.IsFaulted));
        return clientRead.IsCompletedSuccessfully;

        async Task WaitForDataAsync(SocketStream side) => _ = await side.ReadAsync(Memory<byte>.Empty, decided.Token);
    }

    /// <param name="deniesUnmatched">Whether the connection is denied if it matches nothing.</param>
    private async Task<Match?> MatchByNameAsync(DestinationCandidates candidates, SocketStream client, bool deniesUnmatched)
    {
        var dialed = candidates.Dialed;
        var preface = await ClientPreface.PeekAsync(client, WaitOn(dialed.Port), time);
        var match = candidates.MatchHost(preface.Host) ?? candidates.MatchAddress();
        if (match is null && preface.Host is null)
        {
            var resolvedName = await names.FindAsync(candidates.Routes, dialed.Address);
            match = candidates.MatchHost(resolvedName);
        }

        // Sites share addresses, and a pool may connect long before it names one. So a web client that has yet to name its host is
        // neither matched by its address nor denied at once. One that passes through can still be matched there.
        var mayYetNameASite = !preface.IsComplete && dialed.Port is 80 or 443;
        var passesThrough = match is null && !deniesUnmatched;
        if (!mayYetNameASite || passesThrough)
        {
            return match;
        }

        var latePreface = await ClientPreface.PeekAsync(client, PoolWait, time);
        if (latePreface.Host is null)
        {
            return match;
        }

        return candidates.MatchHost(latePreface.Host) ?? candidates.MatchAddress();
    }

    /// <summary>Waits for the client's host even if no Destination has a name, so that the denial is reported under it.</summary>
    private async Task<Match?> MatchLateOrDenyAsync(ListenerState listener, SocketStream client, DestinationCandidates candidates)
    {
        var preface = await ClientPreface.PeekAsync(client, candidates.HasNames ? LastWait : ShortWait, time);
        if (candidates.MatchHost(preface.Host) is { } match)
        {
            return match;
        }

        if (candidates.HasNames && preface.Protocol == DetectedProtocol.Http2)
        {
            return new Match(Route: null, Host: "");
        }

        log.LogDebug("Rejected a connection to {Destination}: not a mesh destination.", candidates.Dialed);
        traffic.Begin(listener, client.RemoteEndPoint, candidates.Dialed, preface.Host, ResponseFlag.INT).End();
        client.Reset();
        return null;
    }

    /// <summary>Connects at once, so that a server may speak first. A slow client that then names a Destination still goes there.</summary>
    private async Task<Match?> PassThroughAsync(
        ListenerState listener, SocketStream client, DestinationCandidates candidates, List<IPEndPoint> targets)
    {
        using var entry = _passing.Enter(client);
        var source = client.RemoteEndPoint;
        var destination = candidates.Dialed;
        Match? lateMatch = null;
        await direct.RelayAsync(client, targets, RelayUnlessMatchedAsync, ReportConnectFailure);
        return lateMatch;

        void ReportConnectFailure() => traffic.Begin(listener, source, destination, ClientPreface.Peek(client).Host, ResponseFlag.UF).End();

        async Task RelayUnlessMatchedAsync(SocketStream upstream)
        {
            string? host;
            try
            {
                host = await PeekHostAsync(client, upstream, candidates.HasNames);
            }
            catch (Exception e) when (RelayEnd.IsConnectionError(e))
            {
                traffic.Begin(listener, source, destination, null, ResponseFlag.None).End();
                upstream.Reset();
                client.Reset();
                return;
            }

            lateMatch = candidates.HasNames ? candidates.MatchHost(host) : null;
            if (lateMatch is not null)
            {
                return;
            }

            var session = traffic.Begin(listener, source, destination, host, ResponseFlag.None);
            try
            {
                await TcpRelay.BetweenAsync(client, upstream, client.Budget, session, default);
            }
            finally
            {
                session.End();
            }
        }
    }

    /// <param name="decidesRoute">Whether it is worth a short wait for the whole preface. Otherwise the host is only reported.</param>
    /// <returns>Null if the server speaks first, or the client names no host.</returns>
    private async ValueTask<string?> PeekHostAsync(SocketStream client, SocketStream upstream, bool decidesRoute)
    {
        var hasClientSpoken = await WaitForEitherAsync(client, upstream);
        if (!hasClientSpoken)
        {
            return null;
        }

        var preface = decidesRoute ? await ClientPreface.PeekAsync(client, ShortWait, time) : ClientPreface.Peek(client);
        return preface.Host;
    }

    /// <param name="Route">Null for cleartext HTTP/2, of which only the requests name a host.</param>
    internal sealed record Match(DestinationRoute? Route, string Host);
}
