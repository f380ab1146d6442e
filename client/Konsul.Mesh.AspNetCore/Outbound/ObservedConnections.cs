using System.Collections.Concurrent;
using System.IO.Pipes;
using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using Konsul.Mesh.AspNetCore.Runtime;
using Konsul.Mesh.Model.Chains;
using Konsul.Mesh.Net;

namespace Konsul.Mesh.AspNetCore.Outbound;

/// <summary>
/// Wraps an app's <c>ConnectCallback</c> to see where each connection leads before it carries a request. DNS could not tell that, because
/// the callback may have its own resolver or open a Unix socket. Thread-safe.
/// </summary>
internal sealed class ObservedConnections
{
    private const int MaxHosts = 4096;

    private static readonly Lock Installing = new();

    /// <summary>Stands for the peer of a Unix socket or a pipe.</summary>
    private static readonly IPEndPoint ThisMachine = new(IPAddress.Loopback, 0);

    private readonly ConcurrentDictionary<(string Host, int Port), IPEndPoint> _peers = new();
    private readonly Func<SocketsHttpConnectionContext, CancellationToken, ValueTask<Stream>> _connect;
    private readonly Admission _admit;

    private ObservedConnections(Func<SocketsHttpConnectionContext, CancellationToken, ValueTask<Stream>> connect, Admission admit) =>
        (_connect, _admit) = (connect, admit);

    /// <summary>Throws if the client may not use the connection.</summary>
    /// <param name="peer">Null if the stream does not show it.</param>
    /// <returns>The peer, if it is known.</returns>
    public delegate ValueTask<IPEndPoint?> Admission(DnsEndPoint asked, IPEndPoint? peer, CancellationToken cancellation);

    /// <returns>Null if the handler has no callback, or has sent a request without the library.</returns>
    public static ObservedConnections? TryInstall(HttpMessageHandler own, Admission admit)
    {
        // Clients may share a handler.
        lock (Installing)
        {
            if (own is not SocketsHttpHandler { ConnectCallback: { } callback } sockets || !ConnectCallbacks.IsSetOn(own))
            {
                return null;
            }

            if (callback.Target is ObservedConnections installed)
            {
                return installed;
            }

            try
            {
                var observed = new ObservedConnections(callback, admit);
                sockets.ConnectCallback = observed.ConnectAsync;
                return observed;
            }
            catch (InvalidOperationException)
            {
                return null;
            }
        }
    }

    /// <summary>Where the latest connection to a host led; null if that is unknown.</summary>
    public IPEndPoint? PeerOf(string host, int port) => _peers.GetValueOrDefault((host, port));

    private static IPEndPoint? PeerOf(Stream stream, string host) => stream switch
    {
        SslStream tls => PeerOf(HiddenMembers.TransportOf(tls), host),
        NetworkStream { Socket.RemoteEndPoint: IPEndPoint peer } => AsAskedFor(peer, host),
        NetworkStream { Socket.AddressFamily: AddressFamily.Unix } or PipeStream => ThisMachine,
        _ => null,
    };

    /// <summary>A dual-mode socket shows every IPv4 peer as a mapped address.</summary>
    private static IPEndPoint AsAskedFor(IPEndPoint peer, string host)
    {
        var isAsked = IPAddress.TryParse(host, out var literal) && literal.Equals(peer.Address);
        return isAsked ? peer : (IPEndPoint)DualStack.Unmap(peer)!;
    }

    private async ValueTask<Stream> ConnectAsync(SocketsHttpConnectionContext context, CancellationToken cancellation)
    {
        var asked = new DnsEndPoint(context.DnsEndPoint.Host.Trim('[', ']'), context.DnsEndPoint.Port);
        var stream = await _connect(context, cancellation).ConfigureAwait(false);
        try
        {
            if (await _admit(asked, PeerOf(stream, asked.Host), cancellation).ConfigureAwait(false) is { } peer)
            {
                Remember(asked, peer);
            }

            return stream;
        }
        catch
        {
            await stream.DisposeAsync().ConfigureAwait(false);
            throw;
        }
    }

    private void Remember(DnsEndPoint asked, IPEndPoint peer)
    {
        if (_peers.Count >= MaxHosts)
        {
            _peers.Clear();
        }

        _peers[(HostName.Of(asked.Host), asked.Port)] = peer;
    }
}
