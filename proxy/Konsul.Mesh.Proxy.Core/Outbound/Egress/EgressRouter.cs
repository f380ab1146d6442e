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
    OriginalDestinationProxy direct, PassthroughTraffic traffic, ResolvedNames names, TimeProvider time, ILogger log)
{
    private static readonly TimeSpan ShortWait = TimeSpan.FromMilliseconds(100);
    private static readonly TimeSpan LongWait = TimeSpan.FromSeconds(1);

    /// <summary>For a silent client that would be denied otherwise.</summary>
    private static readonly TimeSpan LastWait = TimeSpan.FromSeconds(10);

    private static readonly TimeSpan PoolWait = TimeSpan.FromMinutes(1);

    private readonly OpenTcpConnections _passing = new();

    /// <summary>Traffic within a pod is neither restricted nor reported.</summary>
    public Task RelayWithinPodAsync(SocketStream client, IPEndPoint destination) =>
        direct.RelayAsync(client, destination, upstream => TcpRelay.BetweenAsync(client, upstream, client.Budget, null, default));

    /// <returns>The match, with the client's bytes unread; null if the connection has ended.</returns>
    public async Task<Match?> RouteAsync(ListenerState listener, CaptureModel capture, SocketStream client, IPEndPoint destination)
    {
        // No Destination captures a port that a meshed pod excludes.
        var routes = capture.DestinationsOn(destination.Port);
        routes = routes.Any() && capture.Find(destination) is null ? routes : [];
        var hasNames = routes.Any(route => route.Destination.HasNames);
        var preface = hasNames ? await ClientPreface.PeekAsync(client, WaitOn(destination.Port), time) : default;
        var match = Find(preface.Host) ?? (routes.Any() ? Find(ExternalHost.Of(destination.Address)) : null)
            ?? (hasNames && preface.Host is null ? Find(await names.FindAsync(routes, destination.Address)) : null);

        // Sites share addresses, and a pool may connect long before it names one.
        if (hasNames && !preface.IsComplete && destination.Port is 80 or 443 && (match is not null || capture.MeshOnly)
            && await ClientPreface.PeekAsync(client, PoolWait, time) is { Host: { } named })
        {
            match = Find(named) ?? Find(ExternalHost.Of(destination.Address));
        }

        if (match is not null) return match;
        if (!capture.MeshOnly) return await PassThroughAsync(listener, client, destination, hasNames ? Find : null);

        preface = await ClientPreface.PeekAsync(client, hasNames ? LastWait : ShortWait, time);
        if (Find(preface.Host) is { } late) return late;
        if (hasNames && preface.Protocol == DetectedProtocol.Http2) return new Match(null, "");
        log.LogDebug("Rejected a connection to {Destination}: not a mesh destination.", destination);
        traffic.Begin(listener, client.RemoteEndPoint, destination, preface.Host, ResponseFlag.INT).End();
        client.Reset();
        return null;

        Match? Find(string? host) => DestinationRoute.Find(routes, host, destination.Port) is { } route ? new Match(route, host!) : null;
    }

    /// <param name="deniesPassthrough">Ends the connections that pass through.</param>
    public void Sweep(bool deniesPassthrough)
    {
        names.Sweep();
        traffic.Sweep();
        if (deniesPassthrough) _passing.AbortAll();
    }

    /// <summary>How long a client may take to name its host. FTP, SSH, SMTP, POP3, IMAP, MySQL and NATS servers speak first.</summary>
    private static TimeSpan WaitOn(int port) => port switch
    {
        21 or 22 or 25 or 110 or 143 or 587 or 3306 or 4222 => TimeSpan.Zero,
        80 or 443 => LongWait,
        _ => ShortWait,
    };

    /// <returns>Whether the client has sent something or closed.</returns>
    private static async Task<bool> WaitForEitherAsync(SocketStream client, SocketStream upstream)
    {
        if (client.IsDataAvailable) return true;
        using var decided = new CancellationTokenSource();
        Task[] reads = [.. new[] { client, upstream }.Select(async side => await side.ReadAsync(Memory<byte>.Empty, decided.Token))];
        await Task.WhenAny(reads);
        await decided.CancelAsync();
        await Task.WhenAll(reads).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        await Task.WhenAll(reads.Where(read => read.IsFaulted));
        return reads[0].IsCompletedSuccessfully;
    }

    /// <summary>Connects at once, so that a server may speak first. A slow client that then names a Destination still goes there.</summary>
    private async Task<Match?> PassThroughAsync(
        ListenerState listener, SocketStream client, IPEndPoint destination, Func<string?, Match?>? find)
    {
        using var entry = _passing.Enter(client);
        var from = client.RemoteEndPoint;
        Match? late = null;
        await direct.RelayAsync(
            client, destination, RelayAsync,
            () => traffic.Begin(listener, from, destination, ClientPreface.Peek(client).Host, ResponseFlag.UF).End());
        return late;

        async Task RelayAsync(SocketStream upstream)
        {
            string? host;
            try
            {
                host = !await WaitForEitherAsync(client, upstream) ? null
                    : (find is null ? ClientPreface.Peek(client) : await ClientPreface.PeekAsync(client, ShortWait, time)).Host;
            }
            catch (Exception e) when (RelayEnd.IsConnectionError(e))
            {
                traffic.Begin(listener, from, destination, null, ResponseFlag.None).End();
                upstream.Reset();
                client.Reset();
                return;
            }

            if ((late = find?.Invoke(host)) is not null) return;
            var session = traffic.Begin(listener, from, destination, host, ResponseFlag.None);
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

    /// <param name="Route">Null for cleartext HTTP/2, of which only the requests name a host.</param>
    internal sealed record Match(DestinationRoute? Route, string Host);
}
