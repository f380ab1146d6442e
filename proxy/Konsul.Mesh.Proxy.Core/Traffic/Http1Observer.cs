using System.Buffers.Text;
using System.Text;
using Konsul.Mesh.Telemetry.Families;

namespace Konsul.Mesh.Proxy.Core.Traffic;

/// <summary>Counts the HTTP/1 responses on a connection that is relayed as bytes. It changes nothing, and holds nothing back.</summary>
/// <remarks>
/// A client sends a request and waits, so the first chunk that the app sends after it begins with the status line. That needs no framing,
/// and stays in step after a body that was spliced past the relay. Pipelined responses, and those whose first chunk was spliced, are
/// missed. Other protocols have no such line, and count as nothing. Each direction calls in order, but the two may call at once.
/// </remarks>
/// <param name="edge">Gets the requests.</param>
internal sealed class Http1Observer(EdgeState edge, TimeProvider time)
{
    private const int SwitchingProtocols = 101;
    private const int NotModified = 304;
    private const long NoRequest = long.MinValue;

    private long _requestStarted = NoRequest;
    private volatile bool _isWebSocket;
    private WebSocketFrames _fromClient;
    private WebSocketFrames _fromApp;

    /// <summary>Whether the connection has become a WebSocket, and neither side has sent a Close frame.</summary>
    public bool IsOpenWebSocket => _isWebSocket && !_fromClient.MayHaveClosed && !_fromApp.MayHaveClosed;

    private static ReadOnlySpan<byte> EndOfHead => "\r\n\r\n"u8;

    /// <param name="chunk">Empty if its bytes are spliced.</param>
    public void Inspect(ReadOnlySpan<byte> chunk, bool isFromClient)
    {
        if (_isWebSocket)
        {
            (isFromClient ? ref _fromClient : ref _fromApp).Read(chunk);
        }
        else if (isFromClient)
        {
            Interlocked.CompareExchange(ref _requestStarted, time.GetTimestamp(), NoRequest);
        }
        else if (Volatile.Read(ref _requestStarted) is not NoRequest and var started)
        {
            ReadResponse(chunk, started);
        }
    }

    /// <returns>Null unless the chunk begins with a status line, such as "HTTP/1.1 200".</returns>
    private static int? StatusOf(ReadOnlySpan<byte> chunk) =>
        chunk.StartsWith("HTTP/1."u8) && chunk.Length >= 12 && Utf8Parser.TryParse(chunk[9..12], out int status, out _) ? status : null;

    private void ReadResponse(ReadOnlySpan<byte> chunk, long started)
    {
        // An interim response, such as 100 Continue, is followed by the real one.
        var status = StatusOf(chunk);
        if (status is < 200 and not SwitchingProtocols)
        {
            return;
        }

        Volatile.Write(ref _requestStarted, NoRequest);
        if (status is null)
        {
            return;
        }

        var result = status switch
        {
            >= 500 => CallResult.Error,
            >= 400 => CallResult.ClientError,
            _ => CallResult.Success,
        };
        var outcomes = new RequestOutcomes(Redirects: status is >= 300 and < 400 and not NotModified ? 1 : 0);
        edge.RecordResponse(new RequestSample(result, ResponseFlag.None, time.GetElapsedTime(started), 0, 0) { Outcomes = outcomes });
        if (status == SwitchingProtocols && chunk.IndexOf(EndOfHead) is > 0 and var headLength)
        {
            FollowUpgrade(chunk[..headLength], chunk[(headLength + EndOfHead.Length)..]);
        }
    }

    private void FollowUpgrade(ReadOnlySpan<byte> head, ReadOnlySpan<byte> rest)
    {
        if (!rest.IsEmpty)
        {
            _fromApp.Read(rest);
        }

        _isWebSocket = Encoding.Latin1.GetString(head).Contains("\r\nSec-WebSocket-Accept:", StringComparison.OrdinalIgnoreCase);
    }
}
