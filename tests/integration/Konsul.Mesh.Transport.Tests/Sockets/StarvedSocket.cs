using System.Net;
using System.Runtime.InteropServices;
using Konsul.Mesh.Transport.Sockets;

namespace Konsul.Mesh.Transport.Tests.Sockets;

/// <summary>A socket of an app that is out of threads: its kernel goes on, while reads or writes wait for their turn.</summary>
internal sealed class StarvedSocket(SocketStream inner) : SocketStream(inner.Budget)
{
    private int _writesBegun;

    public int WritesBegun => Volatile.Read(ref _writesBegun);

    /// <summary>No read begins before this has completed.</summary>
    public Task ReadsResume { get; set; } = Task.CompletedTask;

    public Task WritesResume { get; set; } = Task.CompletedTask;

    /// <summary>How long the thread is held up before it reads a socket option, as by the scheduler, a collection or the JIT.</summary>
    public TimeSpan OptionDelay { get; set; }

    public override SafeHandle Handle => inner.Handle;

    public override EndPoint? LocalEndPoint => inner.LocalEndPoint;

    public override EndPoint? RemoteEndPoint => inner.RemoteEndPoint;

    public override async ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default)
    {
        _ = await inner.ReadAsync(Memory<byte>.Empty, cancellationToken);
        await ReadsResume;
        return await inner.ReadAsync(buffer, cancellationToken);
    }

    public override async ValueTask WriteAsync(ReadOnlyMemory<byte> buffer, CancellationToken cancellationToken = default)
    {
        Interlocked.Increment(ref _writesBegun);
        await WritesResume;
        await inner.WriteAsync(buffer, cancellationToken);
    }

    public override int Peek(Span<byte> buffer) => inner.Peek(buffer);

    public override void ShutdownSend() => inner.ShutdownSend();

    public override void Reset() => inner.Reset();

    public override bool TryGetOption(int level, int name, Span<byte> value)
    {
        if (OptionDelay > TimeSpan.Zero)
        {
            // The call is synchronous, and the kernel's clock must advance too, which a manual clock cannot make it do.
            Thread.Sleep(OptionDelay);
        }

        return inner.TryGetOption(level, name, value);
    }

    protected override void Dispose(bool disposing)
    {
        if (disposing)
        {
            inner.Dispose();
        }

        base.Dispose(disposing);
    }
}
