using System.Net;
using Konsul.Mesh.Http.Streams;
using Konsul.Mesh.Transport.Buffers;

namespace Konsul.Mesh.Proxy.Core.Outbound;

/// <summary>A request body that records what is read from it, until it exceeds its limit or memory is short.</summary>
/// <remarks>It keeps each piece as it was read, because one growing array would need three times its content while it grows.</remarks>
internal sealed class MirroredBody(Stream body, int limit, BufferBudget budget, MirrorMemory memory) : ReadOnlyStream
{
    /// <summary>An array's header and its place in the list, which outweigh a tiny piece.</summary>
    private const int PieceOverhead = 48;

    private readonly Lock _lock = new();

    /// <summary>Null once the record is given up.</summary>
    private List<byte[]>? _pieces = [];
    private long _reserved;
    private bool _hasEnded;

    /// <summary>The bytes that it has recorded.</summary>
    public int KeptBytes { get; private set; }

    /// <returns>Null unless the body was read to its end and all of it was kept.</returns>
    public HttpContent? TryCreateCopy()
    {
        lock (_lock)
        {
            return _hasEnded && _pieces is not null ? new Copy(_pieces, KeptBytes) : null;
        }
    }

    /// <summary>Gives the record up, and its memory back. Reading goes on.</summary>
    public void Release()
    {
        lock (_lock)
        {
            memory.Release(_reserved);
            _reserved = 0;
            _pieces = null;
        }
    }

    public override async ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default)
    {
        var count = await body.ReadAsync(buffer, cancellationToken);
        lock (_lock)
        {
            _hasEnded |= count == 0 && buffer.Length > 0;
            if (count > 0 && !TryKeep(buffer.Span[..count]))
            {
                Release();
            }
        }

        return count;
    }

    private bool TryKeep(ReadOnlySpan<byte> piece)
    {
        var length = KeptBytes + piece.Length;
        var cost = piece.Length + PieceOverhead;
        if (_pieces is null || length > limit || !budget.AllowsCopy(length) || !memory.TryReserve(cost))
        {
            return false;
        }

        _pieces.Add(piece.ToArray());
        _reserved += cost;
        KeptBytes = length;
        return true;
    }

    private sealed class Copy(List<byte[]> pieces, int totalBytes) : HttpContent
    {
        protected override Task SerializeToStreamAsync(Stream stream, TransportContext? context) =>
            SerializeToStreamAsync(stream, context, CancellationToken.None);

        protected override async Task SerializeToStreamAsync(Stream stream, TransportContext? context, CancellationToken cancellationToken)
        {
            foreach (var piece in pieces)
            {
                await stream.WriteAsync(piece, cancellationToken);
            }
        }

        protected override bool TryComputeLength(out long length)
        {
            length = totalBytes;
            return true;
        }
    }
}
