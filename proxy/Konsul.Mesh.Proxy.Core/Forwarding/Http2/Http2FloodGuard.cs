using Konsul.Mesh.Http.Frames;
using Konsul.Mesh.Net;
using Konsul.Mesh.Proxy.Core.Configuration;

namespace Konsul.Mesh.Proxy.Core.Forwarding.Http2;

/// <summary>
/// Limits the resets, pings, settings, priority and empty DATA frames of an HTTP/2 client (CVE-2019-9512 to 9518). Streams reset within one
/// to two seconds of opening (rapid reset, CVE-2023-44487) have a lower limit of their own.
/// </summary>
/// <remarks>
/// Ordinary clients send such frames in proportion to their work, so work pays for them before the limits do. A request pays for the empty
/// DATA frame that ends it. A complete response pays for a reset, with which grpc-go ends a call whose server finished first. Each frame of
/// a response pays for a control frame, such as the PING with which gRPC measures the bandwidth. One reader and one writer at a time.
/// </remarks>
internal sealed class Http2FloodGuard(ProxyEngineOptions options, TimeProvider time)
{
    private static readonly TimeSpan Early = TimeSpan.FromSeconds(1);
    private readonly TokenBucket _controlFrames = TokenBucket.ForFlood(options.MaxUselessFrames, time);
    private readonly TokenBucket _rapidResets = TokenBucket.ForFlood(options.MaxEarlyResets, time);
    private readonly FrameScanner _received = new("PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n".Length);
    private readonly FrameScanner _sent = new(prefaceLength: 0);

    /// <summary>Past work cannot be saved up for a flood.</summary>
    private readonly long _maxPaid = 2L * options.MaxStreamsPerConnection;
    private int _paidEnds;
    private int _paidResets;
    private int _paidControlFrames;

    // Stream IDs increase: those up to _old are over a second old, and _last was the newest at _since.
    private long _since = time.GetTimestamp();
    private int _old;
    private int _last;
    private int _newest;

    /// <param name="bytes">The client's next bytes.</param>
    /// <returns>False when a limit is exceeded.</returns>
    public bool Accepts(ReadOnlySpan<byte> bytes)
    {
        while (_received.TryNext(ref bytes, out var frame))
        {
            if (!AcceptsFrame(frame))
            {
                return false;
            }
        }

        return true;
    }

    /// <param name="bytes">The next bytes for the client, before it can see them.</param>
    public void OnSending(ReadOnlySpan<byte> bytes)
    {
        while (_sent.TryNext(ref bytes, out var frame))
        {
            if (frame.Type is not (FrameType.Headers or FrameType.Data))
            {
                continue;
            }

            Pay(ref _paidControlFrames);
            if (frame.Has(FrameHeader.EndStream))
            {
                Pay(ref _paidResets);
            }
        }
    }

    /// <summary>Only the reader spends, so the count cannot fall between the test and the decrement.</summary>
    private static bool TrySpend(ref int paid) => Volatile.Read(ref paid) > 0 && Interlocked.Decrement(ref paid) >= 0;

    private void Pay(ref int paid)
    {
        if (Volatile.Read(ref paid) < _maxPaid)
        {
            Interlocked.Increment(ref paid);
        }
    }

    private bool AcceptsFrame(FrameHeader frame)
    {
        switch (frame.Type)
        {
            case FrameType.Headers:
                AdvanceWindow();
                if (frame.Stream > _newest && !frame.Has(FrameHeader.EndStream))
                {
                    Pay(ref _paidEnds);
                }

                _newest = Math.Max(_newest, frame.Stream);
                return true;
            case FrameType.Reset when TrySpend(ref _paidResets):
                return true;
            case FrameType.Reset:
                AdvanceWindow();
                return (frame.Stream <= _old || _rapidResets.TryTake()) && AcceptsControlFrame();
            case FrameType.Data when frame.Length > 0 || (frame.Has(FrameHeader.EndStream) && TrySpend(ref _paidEnds)):
            case FrameType.PushPromise or FrameType.GoAway or FrameType.WindowUpdate or FrameType.Continuation:
                return true;
            default:
                return AcceptsControlFrame();
        }
    }

    private bool AcceptsControlFrame() => TrySpend(ref _paidControlFrames) || _controlFrames.TryTake();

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
