using Konsul.Mesh.Raft.Host.Format;
using Konsul.Mesh.State.Usage;

namespace Konsul.Mesh.Server.Features.Quota;

/// <summary>A value in the <see cref="ValueLog"/>. It may move to another segment while it is being read.</summary>
internal sealed class LoggedValue(ReadOnlySpan<byte> bytes, LoggedValue.Extent extent) : PagedValue(bytes.Length)
{
    private readonly uint _checksum = Checksum.Crc32C(bytes);
    private volatile Extent _extent = extent;

    public ValueSegment Segment => _extent.Segment;

    public void MoveTo(Extent copy) => _extent = copy;

    public override void CopyTo(Span<byte> destination)
    {
        var (segment, offset) = _extent;
        if (segment.Read(destination, offset) != Length || Checksum.Crc32C(destination) != _checksum)
            throw new IOException("The data disk did not return a value as it was written. Restart this server, which rebuilds the file.");
    }

    internal sealed record Extent(ValueSegment Segment, long Offset);
}
