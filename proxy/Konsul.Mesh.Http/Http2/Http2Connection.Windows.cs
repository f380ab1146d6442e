using Konsul.Mesh.Http.Frames;
using Konsul.Mesh.Transport.Buffers;

namespace Konsul.Mesh.Http.Http2;

/// <summary>Flow control in both directions (RFC 9113 section 6.9). All under the lock.</summary>
public abstract partial class Http2Connection
{
    private const int MaxStreamWindow = 16 * 1024 * 1024;

    /// <summary>Below this, the initial window does not limit a stream, and the measurement is mostly scheduling delay.</summary>
    private static readonly TimeSpan MinRoundTrip = TimeSpan.FromMilliseconds(5);
    private readonly BufferBudget _buffers;
    private readonly int _streamWindow;
    private ReceiveWindow _window;

    /// <summary>From SETTINGS to their acknowledgement. PINGs would be more exact, but gRPC servers limit them.</summary>
    private TimeSpan? _roundTrip;

    /// <summary>The last stream that was opened before that acknowledgement; null until it arrives.</summary>
    private int? _lastEarlyStream;

    /// <summary>Bytes by which the streams' windows may still grow, in total.</summary>
    private protected int WindowGrowthBudget { get; set; }

    /// <summary>This end's SETTINGS_INITIAL_WINDOW_SIZE.</summary>
    private protected int InitialStreamWindow { get; init; }

    /// <inheritdoc cref="IResettable.TryReset"/>
    internal bool TryShed(Http2Stream stream)
    {
        DeferredWork after;
        lock (Sync)
        {
            if (stream.HasPeerEnded)
            {
                return false;
            }

            ResetStream(stream, Http2ErrorCode.EnhanceYourCalm, new IOException("The stalled stream was reset to free memory."));
            DiscardUnread(stream);
            after = Settle();
        }

        RunDeferred(after);
        return true;
    }

    /// <param name="credit">All that this end may now send.</param>
    private protected virtual void OnConnectionCredit(long credit)
    {
    }

    /// <summary>The bytes sent on a stream for which the peer has returned no credit.</summary>
    private protected long UnreturnedCredit(Http2Stream stream) => _initialCredit - stream.Credit;

    /// <param name="stream">Null if it receives no more.</param>
    /// <param name="count">Bytes that were read or discarded.</param>
    private void GiveCredit(Http2Stream? stream, int count)
    {
        if (stream is { HasPeerEnded: false, IsClosed: false })
        {
            stream.Window.Consume(count);
            if (stream.Window.Owed >= stream.Window.Size / 2)
            {
                FitWindow(stream);
                GrowWindow(stream);
                PutCredit(stream.Id, stream.Window.TakeOwed());
            }
        }

        // Half of what stalled streams leave of the window, rather than half of its size, which the other streams might never reach.
        _window.Consume(count);
        if (_window.Owed >= _window.Left)
        {
            PutCredit(0, _window.TakeOwed());
        }
    }

    /// <summary>Whether it was opened before the peer had acknowledged the settings, and so with the default window.</summary>
    private bool IsEarly(Http2Stream stream) => !(stream.Id > _lastEarlyStream);

    /// <summary>
    /// Once its reader waits, an early stream gets all the credit that its client has assumed. .NET's client flushes when its credit falls
    /// to zero, but not when a smaller initial window takes it below zero. Both ends would then wait for each other.
    /// </summary>
    /// <returns>Whether it has granted credit.</returns>
    private bool TryGrantAssumedWindow(Http2Stream stream)
    {
        var lacking = InitialWindow - stream.Window.Granted;
        if (!IsPublic || lacking <= 0 || !IsEarly(stream))
        {
            return false;
        }

        ResizeWindow(stream, Math.Max(0, (int)lacking - stream.Window.Owed));
        PutCredit(stream.Id, stream.Window.TakeOwed());
        return true;
    }

    /// <summary>Grows a window to its usual size. While memory is short, it shrinks to its first by withholding credit.</summary>
    private void FitWindow(Http2Stream stream)
    {
        var size = stream.Window.Size;
        if (_buffers.Pressure > Pressure.None)
        {
            ResizeWindow(stream, -Math.Clamp(size - InitialStreamWindow, 0, stream.Window.Owed));
        }
        else if (size < _streamWindow)
        {
            ResizeWindow(stream, Math.Min(3 * size, _streamWindow - size));
        }
    }

    /// <summary>Doubles a window if the reader keeps up and took half of it within a round trip, which ends near twice the BDP.</summary>
    private void GrowWindow(Http2Stream stream)
    {
        var growth = Math.Min(Math.Min(stream.Window.Size, MaxStreamWindow - stream.Window.Size), WindowGrowthBudget);
        if (growth <= 0 || _buffers.Pressure > Pressure.None || _roundTrip is not { } roundTrip || roundTrip < MinRoundTrip)
        {
            return;
        }

        var now = Time.GetTimestamp();
        if (stream.CreditedAt != 0 && Time.GetElapsedTime(stream.CreditedAt, now) < roundTrip
            && stream.Window.Unread < stream.Window.Size / 4)
        {
            ResizeWindow(stream, growth);
        }

        stream.CreditedAt = now;
    }

    /// <summary>The connection window follows, so that a large window takes nothing from the other streams.</summary>
    private void ResizeWindow(Http2Stream stream, int change)
    {
        var extension = Math.Max(_streamWindow, stream.Window.Size + change) - Math.Max(_streamWindow, stream.Window.Size);
        stream.Window.Size += change;
        _window.Size += extension;
        WindowGrowthBudget -= extension;
    }

    private void DiscardUnread(Http2Stream stream)
    {
        ResizeWindow(stream, InitialStreamWindow - stream.Window.Size);
        if (stream.Received.Count is > 0 and var unread)
        {
            stream.Received.Clear();
            GiveCredit(null, unread);
        }
    }

    private void ReceiveWindowUpdate(int id, int credit)
    {
        if (id == 0)
        {
            _credit = credit > 0 ? AddCredit(_credit, credit) : throw Violation("WINDOW_UPDATE frame with an increment of 0.");
            OnConnectionCredit(_credit);
        }
        else if (Find(id) is { } stream)
        {
            if (credit == 0 || stream.Credit + credit > int.MaxValue)
            {
                Reject(stream, credit == 0 ? Http2ErrorCode.Protocol : Http2ErrorCode.FlowControl, Invalid("Invalid WINDOW_UPDATE frame."));
                return;
            }

            stream.Credit += credit;
            Enqueue(stream);
        }
    }

    /// <summary>SETTINGS_INITIAL_WINDOW_SIZE also applies to the open streams, whose credit may become negative.</summary>
    private void ChangeInitialCredit(long value)
    {
        foreach (var stream in Streams.Values)
        {
            stream.Credit = AddCredit(stream.Credit, value - _initialCredit);
            Enqueue(stream);
        }

        _initialCredit = value;
    }

    private static long AddCredit(long credit, long more) =>
        credit + more <= int.MaxValue
            ? credit + more
            : throw new Http2Exception(Http2ErrorCode.FlowControl, "Flow-control window overflow.");
}
