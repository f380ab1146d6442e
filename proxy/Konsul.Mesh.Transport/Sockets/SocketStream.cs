using System.Net;
using System.Net.Sockets;
using System.Runtime.InteropServices;
using System.Runtime.Versioning;
using Konsul.Mesh.Net;
using Konsul.Mesh.Transport.Buffers;
using Konsul.Mesh.Transport.Loops;
using Konsul.Mesh.Transport.Streams;

namespace Konsul.Mesh.Transport.Sockets;

/// <summary>
/// A connected socket, which is closed with the stream. One read and one write at a time, each from any thread. A zero-byte read waits for
/// data, so that an idle connection needs no buffer.
/// </summary>
/// <remarks>
/// On event loops there is no <see cref="Socket"/> behind it: wrapping a descriptor in one takes eight system calls.
/// </remarks>
public abstract class SocketStream(BufferBudget budget) : DuplexStream
{
    /// <summary>Is charged for this connection's buffers, including those of the protocols on top of it.</summary>
    public BufferBudget Budget { get; } = budget;

    /// <summary>For socket options and system calls that this class does not offer.</summary>
    public abstract SafeHandle Handle { get; }

    /// <summary>Null on an event loop.</summary>
    public virtual Socket? RuntimeSocket => null;

    /// <summary>May be null if it is first asked for after the stream was disposed.</summary>
    public abstract EndPoint? LocalEndPoint { get; }

    public abstract EndPoint? RemoteEndPoint { get; }

    /// <summary>The remote end, unless that is a load balancer that has named its own client.</summary>
    public EndPoint? ClientEndPoint { get => field ?? RemoteEndPoint; set; }

    /// <summary>Whether the load balancer that relays the connection has ended its client's TLS.</summary>
    public bool IsTlsOffloaded { get; set; }

    /// <summary>Whether the kernel holds received data; false if unknown. Unlike a peek, it may be asked during a read.</summary>
    public bool HasUnreadData => Platform.IsLinux && KernelMemory.Of(this).Unread > 0;

    /// <summary>Whether <see cref="Shed"/> has ended it, so that its failure is not the peer's doing.</summary>
    public bool IsShed { get; private set; }

    /// <summary>For an owner that would not notice, because it waits for its upstream and neither reads nor writes.</summary>
    internal Action? WasShed { get; set; }

    /// <exception cref="IOException">The connection is broken.</exception>
    public bool IsDataAvailable => Peek(stackalloc byte[1]) > 0;

    /// <summary>Takes ownership of a connected socket, which the runtime's engine keeps serving.</summary>
    public static SocketStream Wrap(Socket connected, BufferBudget budget) => new RuntimeStream(connected, budget);

    /// <summary>Copies received bytes without consuming them or waiting. No read may be pending.</summary>
    /// <returns>0 at the end of the stream; -1 if nothing has arrived.</returns>
    /// <exception cref="IOException">The connection is broken.</exception>
    public abstract int Peek(Span<byte> buffer);

    /// <summary>Sends FIN. No write may be pending.</summary>
    /// <exception cref="ObjectDisposedException">The stream is closed.</exception>
    public abstract void ShutdownSend();

    /// <summary>Closes the connection with RST.</summary>
    public abstract void Reset();

    /// <summary>Resets the connection to free its memory.</summary>
    public void Shed()
    {
        IsShed = true;
        Reset();
        WasShed?.Invoke();
    }

    /// <summary>getsockopt(2), with the platform's own numbers.</summary>
    /// <returns>False if the option is not available or the stream is closed.</returns>
    public abstract bool TryGetOption(int level, int name, Span<byte> value);

    public override Task FlushAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    /// <summary>setsockopt(2) on Linux. Does nothing if the option is not available or the stream is closed.</summary>
    [SupportedOSPlatform("linux")]
    internal void TrySetOption(int level, int name, int value)
    {
        try
        {
            Libc.TrySetOption(Handle, level, name, value);
        }
        catch (ObjectDisposedException)
        {
            // Closed by another thread.
        }
    }
}
