using System.Net.Security;
using Konsul.Mesh.Http.Messages;
using Konsul.Mesh.Proxy.Core.Identity;
using Konsul.Mesh.Transport.Loops;
using Konsul.Mesh.Transport.Mux;
using Konsul.Mesh.Transport.Sockets;

namespace Konsul.Mesh.Proxy.Core.Clusters.Dialing;

/// <summary>
/// The kmux links to one endpoint, opened on demand: one per event loop, and more when those are full. If the peer negotiates the fallback
/// protocol, that connection is kept for reuse, and each later connection offers kmux again.
/// </summary>
internal sealed class MuxLinks : IDisposable
{
    private readonly Lock _lock = new();
    private readonly Func<CancellationToken, ValueTask<Stream>> _dial;
    private readonly SocketTransport _sockets;
    private readonly MuxOptions _options;
    private readonly int _eventLoops;
    private readonly TimeProvider _time;
    private readonly Slot[] _slots;
    private readonly SslApplicationProtocol _protocol;
    private Stream? _fallback;
    private volatile bool _lacksKmux;
    private volatile bool _isOpaque;
    private bool _isDisposed;

    /// <summary><paramref name="dial"/> opens a connection that offers <paramref name="protocol"/> and a fallback through ALPN.</summary>
    public MuxLinks(
        int slots, SslApplicationProtocol protocol, Func<CancellationToken, ValueTask<Stream>> dial,
        SocketTransport sockets, MuxOptions options, int eventLoops, TimeProvider time)
    {
        (_protocol, _dial, _sockets, _eventLoops, _time) = (protocol, dial, sockets, eventLoops, time);
        _options = options;
        _slots = [.. Enumerable.Range(0, Math.Max(1, slots)).Select(i => new Slot(i))];
    }

    /// <summary>Called when the peer stops accepting new streams on a link.</summary>
    public Action? Leaving { get; set; }

    /// <summary>Whether the peer declined kmux in the last handshake.</summary>
    public bool LacksKmux => _lacksKmux;

    /// <summary>Whether that peer only relays bytes. <see cref="OpenAsync"/> then returns whole connections.</summary>
    public bool IsOpaque => _isOpaque;

    /// <summary>Whether there is a link that takes requests.</summary>
    public bool IsOpen => Own.IsOpen;

    /// <summary>The event loop of the next stream. With fewer links than loops, it may differ from the caller's.</summary>
    public EventLoop? Nearest => Own.Link is { } link ? link.Loop : EventLoop.Current;

    /// <summary>The slot of the current event loop, or of the current core outside of a loop.</summary>
    private Slot Own => _slots[(EventLoop.Current?.Index ?? Thread.GetCurrentProcessorId()) % _slots.Length];

    /// <returns>A stream on the nearest link, or else on any open link; null if there is none.</returns>
    public Stream? TryOpen()
    {
        var stream = TryOpenNearest();
        for (var i = 0; stream is null && i < _slots.Length; i++)
        {
            stream = _slots[i].TryOpen();
        }

        return stream;
    }

    /// <returns>Null when the nearest link is missing or full.</returns>
    public Stream? TryOpenNearest() => Own.TryOpen();

    /// <exception cref="DialException">The peer cannot be reached.</exception>
    /// <exception cref="UnprocessedException">The peer no longer supports kmux.</exception>
    public async ValueTask<Stream> OpenAsync(CancellationToken cancellation)
    {
        var slot = Own;
        for (var hasDialed = false; ; hasDialed = true)
        {
            var link = slot.Link;
            if (slot.TryOpen() is { } stream)
            {
                return stream;
            }

            // A peer denies TCP by closing the new link, which can happen before a stream opens. Another dial would be denied too.
            if (hasDialed && !_lacksKmux && _protocol == TlsRules.KmuxTcp && link?.TryOpenLost() is { } lost)
            {
                return lost;
            }

            if (_isOpaque && TakeFallback() is { } whole)
            {
                return whole;
            }

            if (!await ConnectAsync(slot, link, cancellation) && !_isOpaque)
            {
                throw new UnprocessedException("The peer no longer supports kmux.");
            }
        }
    }

    /// <returns>False when the peer does not support kmux.</returns>
    /// <exception cref="DialException">The peer is unreachable.</exception>
    public Task<bool> ConnectAsync(CancellationToken cancellation)
    {
        var slot = Own;
        return slot.IsOpen ? Task.FromResult(true) : ConnectAsync(slot, slot.Link, cancellation);
    }

    /// <summary>Whether a request goes over <see cref="OpenAsync"/> as HTTP/1.1, instead of over HTTP/2.</summary>
    /// <param name="needsHttp2">Whether the app must get HTTP/2 from a peer that only relays bytes.</param>
    /// <exception cref="DialException">The peer is unreachable.</exception>
    public async ValueTask<bool> CarriesAsync(bool needsHttp2, CancellationToken cancellation) =>
        IsOpen || (!LacksKmux && await ConnectAsync(cancellation)) || (IsOpaque && !needsHttp2);

    /// <returns>The connection on which the peer declined kmux. Only the first caller gets it.</returns>
    public Stream? TakeFallback() => Interlocked.Exchange(ref _fallback, null);

    /// <summary>Returns a connection that uses the fallback protocol.</summary>
    /// <exception cref="PeerUpgradedException">The peer now supports kmux.</exception>
    public async ValueTask<Stream> ConnectFallbackAsync(CancellationToken cancellation)
    {
        while (true)
        {
            if (TakeFallback() is { } stream)
            {
                return stream;
            }

            if (await ConnectAsync(cancellation))
            {
                throw new PeerUpgradedException();
            }
        }
    }

    /// <summary>Links end after their last stream.</summary>
    public void Dispose()
    {
        lock (_lock)
        {
            _isDisposed = true;
        }

        TakeFallback()?.Dispose();
        foreach (var link in _slots.SelectMany(s => s.Links))
        {
            link.Leave();
        }
    }

    /// <summary>Concurrent callers share one connection attempt.</summary>
    /// <param name="seen">The link that the caller found unusable.</param>
    /// <param name="cancellation">Cancels the wait, but not the connection attempt.</param>
    private Task<bool> ConnectAsync(Slot slot, MuxConnection? seen, CancellationToken cancellation)
    {
        Task<bool> connecting;
        lock (_lock)
        {
            if (!ReferenceEquals(slot.Link, seen))
            {
                return Task.FromResult(true);
            }

            connecting = slot.Connecting is { IsCompleted: false } begun ? begun : slot.Connecting = ConnectAsync(slot);
        }

        return connecting.WaitAsync(cancellation);
    }

    private async Task<bool> ConnectAsync(Slot slot)
    {
        if (_slots.Length >= _eventLoops)
        {
            // A link on a different loop from its requests would cost each of them two thread switches.
            await _sockets.SwitchToLoop(slot.Index);
        }

        var stream = await _dial(CancellationToken.None);
        _isOpaque = stream is PeerStream { IsOpaque: true };
        _lacksKmux = stream is not SslStream tls || TlsRules.ProtocolOf(tls) != _protocol;
        if (_lacksKmux)
        {
            Interlocked.Exchange(ref _fallback, stream)?.Dispose();
            return false;
        }

        var kind = _protocol == TlsRules.Kmux ? MuxStream.Http : MuxStream.Tcp;
        var mayPause = stream is PeerStream { Target.MayPause: true };
        var link = new MuxConnection(stream, _options, _time) { Leaving = Leaving, Kind = kind, ServerMayPause = mayPause };
        (stream as PeerStream)?.Link = link;
        Use(slot, link);
        return true;
    }

    private void Use(Slot slot, MuxConnection link)
    {
        _ = link.RunAsync();
        bool isLate;
        lock (_lock)
        {
            slot.Links = [.. slot.Links.Where(l => !l.IsLeaving), link];
            isLate = _isDisposed;
        }

        if (isLate)
        {
            link.Leave();
        }
    }

    private sealed class Slot(int index)
    {
        /// <summary>The oldest first. It is filled first, so that the others become idle and end when the load falls.</summary>
        public volatile MuxConnection[] Links = [];

        public int Index => index;

        /// <summary>The newest.</summary>
        public MuxConnection? Link => Links is [.., var last] ? last : null;

        public bool IsOpen => Array.Exists(Links, static l => !l.IsLeaving);

        public Task<bool>? Connecting { get; set; }

        public MuxStream? TryOpen()
        {
            foreach (var link in Links)
            {
                if (link.TryOpen() is { } stream)
                {
                    return stream;
                }
            }

            return null;
        }
    }
}
