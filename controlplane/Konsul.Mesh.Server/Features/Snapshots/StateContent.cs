using System.IO.Pipelines;
using System.Security.Cryptography;
using Konsul.Mesh.State;

namespace Konsul.Mesh.Server.Features.Snapshots;

/// <summary>
/// A view's snapshot as a stream that is written while it is read. It needs no file, so a server with a full disk can still be backed up.
/// A tar writer takes the length only from a stream that claims to be seekable, although it never seeks.
/// </summary>
internal sealed class StateContent : Stream
{
    private const int BufferBytes = 64 * 1024;

    private readonly PipeReader _reader;
    private readonly Stream _bytes;
    private long _position;

    /// <param name="length">From <see cref="MeasureAsync"/>.</param>
    public StateContent(StateView view, long length)
    {
        var pipe = new Pipe(new PipeOptions(pauseWriterThreshold: 4 * BufferBytes, resumeWriterThreshold: BufferBytes));
        (_reader, _bytes, Length) = (pipe.Reader, pipe.Reader.AsStream(), length);

        // The snapshot's writer blocks while the client is slow, so it has a thread of its own.
        _ = Task.Factory.StartNew(
            () => Produce(view, pipe.Writer), CancellationToken.None, TaskCreationOptions.LongRunning, TaskScheduler.Default);
    }

    public override bool CanRead => true;

    public override bool CanSeek => true;

    public override bool CanWrite => false;

    public override long Length { get; }

    public override long Position
    {
        get => _position;
        set => throw new NotSupportedException();
    }

    /// <summary>Writes the snapshot once without keeping it. An equal view always gives equal bytes.</summary>
    public static async Task<(long Length, byte[] Sha256)> MeasureAsync(StateView view, CancellationToken cancellation)
    {
        await using var content = new StateContent(view, length: 0);
        var hash = await SHA256.HashDataAsync(content, cancellation);
        return (content.Position, hash);
    }

    public override int Read(byte[] buffer, int offset, int count) => Advance(_bytes.Read(buffer, offset, count));

    public override async ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default) =>
        Advance(await _bytes.ReadAsync(buffer, cancellationToken));

    public override void Write(byte[] buffer, int offset, int count) => throw new NotSupportedException();

    public override void Flush() => throw new NotSupportedException();

    public override long Seek(long offset, SeekOrigin origin) => throw new NotSupportedException();

    public override void SetLength(long value) => throw new NotSupportedException();

    protected override void Dispose(bool disposing)
    {
        // An exception makes the writer's next flush fail, which ends its thread.
        if (disposing)
        {
            _reader.Complete(new OperationCanceledException());
            _bytes.Dispose();
        }

        base.Dispose(disposing);
    }

    private static void Produce(StateView view, PipeWriter writer)
    {
        try
        {
            StateStore.WriteSnapshot(view, new BufferedStream(writer.AsStream(), BufferBytes));
            writer.Complete();
        }
        catch (Exception e)
        {
            writer.Complete(e);
        }
    }

    private int Advance(int count)
    {
        _position += count;
        return count;
    }
}
