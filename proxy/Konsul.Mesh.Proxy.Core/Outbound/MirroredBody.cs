using Konsul.Mesh.Http.Streams;
using Konsul.Mesh.Transport.Buffers;

namespace Konsul.Mesh.Proxy.Core.Outbound;

/// <summary>A request body that records what is read from it, up to a limit.</summary>
internal sealed class MirroredBody(Stream body, int limit, BufferBudget budget) : ReadOnlyStream
{
    private readonly MemoryStream _kept = new();
    private bool _overrun;
    private bool _ended;

    /// <summary>Whether the body was read to its end and all of it was kept.</summary>
    public bool IsWhole => _ended && !_overrun;

    public ReadOnlyMemory<byte> Kept => _kept.GetBuffer().AsMemory(0, (int)_kept.Length);

    public override async ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default)
    {
        var count = await body.ReadAsync(buffer, cancellationToken);
        _ended |= count == 0 && buffer.Length > 0;
        _overrun |= _kept.Length + count > limit || !budget.AllowsCopy(_kept.Length + count);
        if (!_overrun)
        {
            _kept.Write(buffer.Span[..count]);
        }

        return count;
    }
}
