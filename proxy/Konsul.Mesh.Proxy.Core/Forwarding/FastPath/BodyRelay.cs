using System.Buffers;
using System.Globalization;
using Konsul.Mesh.Http.Http1;
using Konsul.Mesh.Telemetry.Families;
using Konsul.Mesh.Transport.Buffers;

namespace Konsul.Mesh.Proxy.Core.Forwarding.FastPath;

/// <summary>
/// Passes on one answer whose body is chunked, or did not come with its head. What is there together leaves together, nothing waits for more, and
/// no buffer is held while the upstream is silent. Chunks are written anew from their data: no framing of the upstream reaches the client.
/// </summary>
internal sealed class BodyRelay(ResponseBody body, bool isChunked, Stream client, FastPathTimers timers)
{
    /// <summary>Four hexadecimal digits and a line end.</summary>
    private const int SizeLine = 6;

    /// <summary>With less room than this a block is full.</summary>
    private const int LeastRoom = 1024;
    private IMemoryOwner<byte>? _block;
    private int _count;

    /// <summary>Whose fault a failure is at present.</summary>
    private ResponseFlag _blame;

    private Memory<byte> Room => (_block ??= BlockPool.Instance.Rent(BlockPool.BulkBlock)).Memory[_count..];

    /// <param name="first">Begins with the head; owned.</param>
    /// <param name="head">Bytes of that.</param>
    /// <returns>Who broke it off; none when all of it was sent.</returns>
    public async ValueTask<ResponseFlag> RunAsync(IMemoryOwner<byte> first, int head)
    {
        (_block, _count, _blame) = (first, head, ResponseFlag.UC);
        try
        {
            while (!body.HasEnded)
            {
                var more = body.ReadAsync(Memory<byte>.Empty);
                if (_count > 0 && (!more.IsCompletedSuccessfully || Room.Length < LeastRoom))
                {
                    await FlushAsync().ConfigureAwait(false);
                }

                await more.ConfigureAwait(false);
                var count = await body.ReadAsync(isChunked ? Room[SizeLine..^2] : Room).ConfigureAwait(false);
                _count += isChunked ? Frame(Room.Span, count) : count;
            }

            await FlushAsync().ConfigureAwait(false);
            return ResponseFlag.None;
        }
        catch (Exception e) when (e is OperationCanceledException || Http1Exchange.IsConnectionFailure(e))
        {
            return e is OperationCanceledException ? ResponseFlag.DC : _blame;
        }
        finally
        {
            _block?.Dispose();
        }
    }

    /// <summary>Makes a chunk of the data behind <see cref="SizeLine"/>; of none, the last one (RFC 9112 section 7.1).</summary>
    /// <returns>Its bytes.</returns>
    private static int Frame(Span<byte> room, int count)
    {
        count.TryFormat(room, out var digits, "x", CultureInfo.InvariantCulture);
        "\r\n"u8.CopyTo(room[digits..]);
        room.Slice(SizeLine, count).CopyTo(room[(digits + 2)..]);
        "\r\n"u8.CopyTo(room[(digits + 2 + count)..]);
        return digits + count + 4;
    }

    private async ValueTask FlushAsync()
    {
        _blame = ResponseFlag.DC;
        timers.Streams();
        await client.WriteAsync(_block!.Memory[.._count]).ConfigureAwait(false);
        _block.Dispose();
        (_block, _count, _blame) = (null, 0, ResponseFlag.UC);
    }
}
