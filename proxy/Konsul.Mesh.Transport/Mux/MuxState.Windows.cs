using System.Buffers.Binary;
using System.Numerics;
using Konsul.Mesh.Transport.Buffers;

namespace Konsul.Mesh.Transport.Mux;

/// <summary>
/// Sizes the receive windows (docs/internals/kmux.md, "Flow control"). A window has a base part, which grows whenever the sender is
/// blocked, and an extension for paths whose bandwidth-delay product needs more. They have separate budgets, so a few stalled streams with
/// large windows cannot take the base part from the others.
/// </summary>
internal sealed partial class MuxState
{
    /// <summary>Takes the initial window to 288 KiB in one step, which covers a body of 256 KiB and its head.</summary>
    private const int StallGrowth = 8;

    /// <summary>Bytes received in a row after which a stream is likely to use an extension.</summary>
    private const int ProvenAfter = 256 * 1024;
    private int _shared;
    private int _extended;

    /// <summary>The growth of all base windows, in bytes.</summary>
    public int SharedCredit => _shared;

    /// <summary>The sum of all window extensions, in bytes.</summary>
    public int ExtendedCredit => _extended;

    /// <summary>Hands back the send credit of streams that have sent nothing since the last call, so that the peer can reuse it.</summary>
    public void ReleaseIdleCredit()
    {
        if (!_peerSupportsRelease || Failure is not null)
        {
            return;
        }

        foreach (var stream in _slots.All)
        {
            if (stream is { HasSentRecently: false, HasEnded: false, Unsent.IsEmpty: true, Credit: > MuxLimits.FirstCredit })
            {
                PutCredit(stream, stream.Credit - MuxLimits.FirstCredit, MuxFrame.Release);
                stream.Credit = MuxLimits.FirstCredit;
            }

            stream.HasSentRecently = false;
        }
    }

    private void TakeRelease(MuxStreamState stream, int released)
    {
        if (released > stream.PeerCredit - MuxLimits.FirstCredit)
        {
            Violate(MuxCode.Violation);
            return;
        }

        var shrink = released + stream.Consumed;
        var fromExtension = Math.Min(shrink, stream.Extension);
        (stream.PeerCredit, stream.Consumed, stream.Bdp) = (stream.PeerCredit - released, 0, default);
        Extend(stream, -fromExtension);
        Grow(stream, fromExtension - shrink);
    }

    /// <summary>Credit usually travels with the stream's next data. It gets a flush of its own only when the sender may need it.</summary>
    private void Consume(MuxStreamState stream, int count)
    {
        if (stream.HasPeerEnded || stream.IsOver)
        {
            TrimExtension(stream);
            return;
        }

        stream.Consumed += count;
        var isStalled = stream.IsPeerOutOfCredit && stream.Received.Count == 0 && (_payloadLeft == 0 || _target != stream);
        if (isStalled || stream.Consumed >= (stream.Extension > 0 ? stream.Window / 8 : stream.Window - (stream.Window / 4)))
        {
            ReturnCredit(stream, isStalled);
        }
    }

    /// <summary>Resizes the window. It shrinks by returning less than was consumed, because credit cannot be revoked.</summary>
    /// <param name="isStalled">Whether the sender has used all its credit and the reader all the data.</param>
    private void ReturnCredit(MuxStreamState stream, bool isStalled = false)
    {
        if (stream.HasPeerEnded || stream.IsOver)
        {
            return;
        }

        if (isStalled)
        {
            stream.Bdp.AssumeFastPath();
            stream.IsPeerOutOfCredit = false;
        }

        stream.Bdp.Update(stream.Consumed, Now, _bulk.RoundTrip, isReaderBehind: stream.Received.Count > stream.Window / 2);
        var (before, fairLimit) = (stream.Window, _bulk.Of(stream));
        var growth = BaseGrowth(stream, isStalled ? StallGrowth : stream.IsPeerStarved ? 1 : 0, fairLimit);
        var extended = Extend(stream, Math.Max(-stream.Consumed, ExtensionGrowth(stream, Math.Max(0, growth), fairLimit)));
        Grow(stream, Math.Max(-(stream.Consumed + extended), growth));

        var credit = stream.Consumed + stream.Window - before;
        (stream.IsPeerStarved, stream.Consumed) = (false, 0);
        stream.PeerCredit += credit;
        if (credit > 0)
        {
            PutCredit(stream, credit);
        }
    }

    /// <summary>Windows then shrink back to their first size as their data is read.</summary>
    private bool IsShortOfMemory => _limits.Buffers.Pressure > Pressure.None;

    private int BaseGrowth(MuxStreamState stream, int factor, int fairLimit)
    {
        // Stalled streams never return their windows. Halving the limit along with the free budget leaves some for the streams after them.
        var (current, free) = (stream.Window - stream.Extension, _limits.SharedCredit - _shared);
        var share = _limits.MaxCredit >> BitOperations.Log2((uint)(_limits.SharedCredit / Math.Max(1, free)));
        var limit = IsShortOfMemory ? MuxLimits.FirstCredit : Math.Max(MuxLimits.FirstCredit, Math.Min(share, fairLimit));
        return (int)Math.Min(Math.Min((long)current * factor, free), limit - current);
    }

    private int ExtensionGrowth(MuxStreamState stream, int baseGrowth, int fairLimit)
    {
        // Twice the product, so that a stream that its window limits measures a higher rate in the next round trip.
        var target = (int)Math.Min(2 * stream.Bdp.Bytes, fairLimit);
        if (_budget is null || IsShortOfMemory || target <= _limits.MaxCredit)
        {
            return -stream.Extension;
        }

        // An extension stays within what it leaves free, so busy streams converge on equal shares. Responses that only just exceed the
        // initial window are common and never use theirs, so they leave half of the budget alone.
        var free = Math.Min(_limits.ExtendedCredit - _extended, _budget.Free);
        var allowed = stream.Run >= ProvenAfter ? (free - stream.Extension) / 2 : Math.Max(0, free - (_limits.ExtendedCredit / 2));
        return Math.Max(-stream.Extension, Math.Min(target - stream.Window - baseGrowth, allowed));
    }

    /// <summary>For a stream that receives no more: its extension stays reserved only as far as it holds unread data.</summary>
    private void TrimExtension(MuxStreamState stream)
    {
        (stream.PeerCredit, stream.Consumed) = (0, 0);
        Extend(stream, Math.Min(0, stream.Received.Count - stream.Extension));
    }

    private void Grow(MuxStreamState stream, int bytes)
    {
        stream.Window += bytes;
        _shared += bytes;
    }

    /// <returns>The change that the process's budget allowed.</returns>
    private int Extend(MuxStreamState stream, int bytes)
    {
        var granted = bytes == 0 ? 0 : _budget!.Reserve(bytes);
        stream.Window += granted;
        stream.Extension += granted;
        _extended += granted;
        return granted;
    }

    private void PutCredit(MuxStreamState stream, int bytes, byte detail = 0)
    {
        var frame = new MuxFrame(MuxFrameType.Credit, detail, sizeof(int), stream.Slot, stream.Generation);
        BinaryPrimitives.WriteInt32BigEndian(Append(frame), bytes);
    }
}
