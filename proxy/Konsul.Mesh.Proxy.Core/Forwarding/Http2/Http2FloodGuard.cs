using Konsul.Mesh.Http.Frames;
using Konsul.Mesh.Net;
using Konsul.Mesh.Proxy.Core.Configuration;

namespace Konsul.Mesh.Proxy.Core.Forwarding.Http2;

/// <summary>
/// Limits the resets, pings, settings, priority and empty DATA frames of an HTTP/2 client (CVE-2019-9512 to 9518). Streams reset within one
/// to two seconds of opening (rapid reset, CVE-2023-44487) have a lower limit of their own.
/// </summary>
internal sealed class Http2FloodGuard(ProxyEngineOptions options, TimeProvider time)
{
    private static readonly TimeSpan Early = TimeSpan.FromSeconds(1);
    private readonly TokenBucket _controlFrames = TokenBucket.ForFlood(options.MaxUselessFrames, time);
    private readonly TokenBucket _rapidResets = TokenBucket.ForFlood(options.MaxEarlyResets, time);
    private readonly byte[] _head = new byte[FrameHeader.Size];
    private int _headCount;
    private int _skip = "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n".Length;

    // Stream IDs increase: those up to _old are over a second old, and _last was the newest at _since.
    private long _since = time.GetTimestamp();
    private int _old;
    private int _last;
    private int _newest;

    /// <param name="bytes">The connection's next bytes, not necessarily aligned to frames.</param>
    /// <returns>False when a limit is exceeded.</returns>
    public bool Accepts(ReadOnlySpan<byte> bytes)
    {
        while (bytes.Length > 0)
        {
            if (_skip > 0)
            {
                var skipped = Math.Min(_skip, bytes.Length);
                _skip -= skipped;
                bytes = bytes[skipped..];
                continue;
            }

            var part = Math.Min(FrameHeader.Size - _headCount, bytes.Length);
            bytes[..part].CopyTo(_head.AsSpan(_headCount));
            _headCount += part;
            bytes = bytes[part..];
            if (_headCount < FrameHeader.Size)
            {
                return true;
            }

            _headCount = 0;
            var frame = FrameHeader.Read(_head);
            _skip = frame.Length;
            if (!AcceptsFrame(frame))
            {
                return false;
            }
        }

        return true;
    }

    private bool AcceptsFrame(FrameHeader frame)
    {
        switch (frame.Type)
        {
            case FrameType.Headers:
                AdvanceWindow();
                _newest = Math.Max(_newest, frame.Stream);
                return true;
            case FrameType.Reset:
                AdvanceWindow();
                return (frame.Stream <= _old || _rapidResets.TryTake()) && _controlFrames.TryTake();
            case FrameType.Data when frame.Length > 0:
            case FrameType.PushPromise or FrameType.GoAway or FrameType.WindowUpdate or FrameType.Continuation:
                return true;
            default:
                return _controlFrames.TryTake();
        }
    }

    private void AdvanceWindow()
    {
        var now = time.GetTimestamp();
        var passed = time.GetElapsedTime(_since, now);
        if (passed >= Early)
        {
            // Every known stream opened within a second of _since; a later one would have advanced the window.
            _old = passed >= 2 * Early ? _newest : _last;
            (_since, _last) = (now, _newest);
        }
    }
}
