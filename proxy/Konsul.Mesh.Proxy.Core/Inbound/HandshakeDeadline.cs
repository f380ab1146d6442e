using Konsul.Mesh.Transport.Sockets;

namespace Konsul.Mesh.Proxy.Core.Inbound;

/// <summary>Ends an inbound handshake that takes too long, unless the delay is that of an app that is out of threads.</summary>
/// <remarks>
/// With TLS 1.3 a client is done before the server has read its last handshake message, and sends its requests right behind that message.
/// Closing the connection then would fail calls that the client cannot retry.
/// </remarks>
internal sealed class HandshakeDeadline : IDisposable
{
    /// <summary>Five minutes at the default timeout. Data behind a gap counts as unread too, and a client may never fill it.</summary>
    public const int MaxExtensions = 30;

    /// <summary>It has no timer and needs no disposal, so a late tick cannot find it disposed.</summary>
    private readonly CancellationTokenSource _expiry = new();
    private readonly ITimer _timer;
    private volatile SocketStream? _client;
    private int _extensions;

    public HandshakeDeadline(TimeSpan timeout, TimeProvider time) =>
        _timer = time.CreateTimer(static self => ((HandshakeDeadline)self!).Check(), this, timeout, timeout);

    public CancellationToken Token => _expiry.Token;

    /// <summary>From now on, the timeout starts again whenever it finds bytes of this client that have not been read.</summary>
    public void ExtendWhileUnread(SocketStream client) => _client = client;

    public void Dispose() => _timer.Dispose();

    private void Check()
    {
        var isOwnDelay = _client is { HasUnreadData: true };
        if (!isOwnDelay || Interlocked.Increment(ref _extensions) > MaxExtensions)
        {
            _expiry.Cancel();
        }
    }
}
