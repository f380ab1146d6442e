using Konsul.Mesh.Net;

namespace Konsul.Mesh.Etcd.Snapshots;

/// <summary>The first <paramref name="length"/> bytes of a file, forward only.</summary>
internal sealed class BodyStream(FileStream file, long length) : SequentialStream
{
    public override bool CanRead => true;

    public override long Length => length;

    public override long Position
    {
        get => file.Position;
        set => throw new NotSupportedException();
    }

    public override int Read(Span<byte> buffer) => file.Read(buffer[..(int)Math.Min(buffer.Length, length - file.Position)]);

    public override int Read(byte[] buffer, int offset, int count) => Read(buffer.AsSpan(offset, count));

    protected override void Dispose(bool disposing)
    {
        if (disposing)
        {
            file.Dispose();
        }

        base.Dispose(disposing);
    }
}
