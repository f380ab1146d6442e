using System.Globalization;
using System.Net.Http.Headers;
using System.Text;
using Konsul.Mesh.Http.Streams;

namespace Konsul.Mesh.Http.Http1;

/// <summary>Reads a body as a chunked one, its trailers at the end. Data is not copied: each read leaves room for the frame around it.</summary>
/// <param name="body">The bare body; owned.</param>
/// <param name="trailers">Called when the body has ended.</param>
public sealed class ChunkingStream(Stream body, Func<HttpResponseHeaders> trailers) : ReadOnlyStream
{
    /// <summary>Four hexadecimal digits and a line end.</summary>
    private const int Before = 6;
    private const int After = 2;
    private const int MaxChunk = 0xFFFF;
    private ReadOnlyMemory<byte> _end;
    private bool _ended;

    public override async ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default)
    {
        if (!_ended && buffer.IsEmpty)
        {
            return await body.ReadAsync(buffer, cancellationToken);
        }

        if (!_ended)
        {
            var room = Math.Min(buffer.Length - Before - After, MaxChunk);
            ArgumentOutOfRangeException.ThrowIfLessThan(room, 1, nameof(buffer));
            var count = await body.ReadAsync(buffer.Slice(Before, room), cancellationToken);
            if (count > 0)
            {
                Encoding.ASCII.GetBytes(count.ToString("x4", CultureInfo.InvariantCulture), buffer.Span);
                "\r\n"u8.CopyTo(buffer.Span[(Before - 2)..]);
                "\r\n"u8.CopyTo(buffer.Span[(Before + count)..]);
                return Before + count + After;
            }

            _ended = true;
            _end = LastChunk.Of(trailers().NonValidated.SelectMany(t => t.Value, (t, value) => (t.Key, value)));
        }

        var part = Math.Min(buffer.Length, _end.Length);
        _end[..part].CopyTo(buffer);
        _end = _end[part..];
        return part;
    }

    protected override void Dispose(bool disposing)
    {
        if (disposing)
        {
            body.Dispose();
        }

        base.Dispose(disposing);
    }
}
