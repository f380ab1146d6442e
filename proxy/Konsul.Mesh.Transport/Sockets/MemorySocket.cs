using System.Net;
using System.Runtime.InteropServices;
using Konsul.Mesh.Transport.Buffers;

namespace Konsul.Mesh.Transport.Sockets;

/// <summary>
/// One end of an in-memory connection between the engine and an app in the same process. It behaves like a loopback socket, without the
/// system calls. The engine's reads continue on the thread of the app's write. The app's continue on a thread that nothing else
/// waits for, so an app that blocks cannot stall a connection that other calls share.
/// </summary>
public sealed class MemorySocket : SocketStream
{
    private readonly MemoryPipe _input;
    private readonly MemoryPipe _output;
    private MemorySocket? _peer;
    private int _hasEnded;

    private MemorySocket(MemoryPipe input, MemoryPipe output, EndPoint local, EndPoint remote, BufferBudget budget)
        : base(budget)
    {
        _input = input;
        _output = output;
        LocalEndPoint = local;
        RemoteEndPoint = remote;
    }

    /// <exception cref="NotSupportedException">Always: there is no descriptor.</exception>
    public override SafeHandle Handle => throw new NotSupportedException("An in-memory connection has no descriptor.");

    public override EndPoint LocalEndPoint { get; }

    public override EndPoint RemoteEndPoint { get; }

    /// <summary>What its creator knows about the connection, for whoever serves it.</summary>
    public object? State { get; set; }

    /// <summary>Called once, on the other end's thread, when that end stops sending. Set it before the other end is used.</summary>
    public Action? OnPeerEnded { get; set; }

    /// <param name="engine">The address of the engine's end.</param>
    /// <param name="app">The address of the app's end.</param>
    public static (MemorySocket Engine, MemorySocket App) CreatePair(EndPoint engine, EndPoint app, BufferBudget budget)
    {
        var toEngine = new MemoryPipe(budget.Pool, readsInline: true);
        var toApp = new MemoryPipe(budget.Pool, readsInline: false);
        var engineEnd = new MemorySocket(toEngine, toApp, engine, app, budget);
        var appEnd = new MemorySocket(toApp, toEngine, app, engine, budget) { _peer = engineEnd };
        engineEnd._peer = appEnd;
        return (engineEnd, appEnd);
    }

    public override ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default) =>
        _input.ReadAsync(buffer, cancellationToken);

    public override ValueTask WriteAsync(ReadOnlyMemory<byte> buffer, CancellationToken cancellationToken = default) =>
        _output.WriteAsync(buffer, cancellationToken);

    /// <summary>Sends what fits a connection whose earlier bytes have been read, so that a failure means that none was sent.</summary>
    public async ValueTask<int> SendSomeAsync(ReadOnlyMemory<byte> bytes)
    {
        var count = Math.Min(bytes.Length, MemoryPipe.Capacity);
        await WriteAsync(bytes[..count]);
        return count;
    }

    /// <summary>Blocks, for an app that calls <c>HttpClient.Send</c>.</summary>
    public override int Read(byte[] buffer, int offset, int count) => ReadAsync(buffer, offset, count, default).GetAwaiter().GetResult();

    /// <inheritdoc cref="Read(byte[], int, int)"/>
    public override void Write(byte[] buffer, int offset, int count) => WriteAsync(buffer, offset, count, default).GetAwaiter().GetResult();

    public override int Peek(Span<byte> buffer) => _input.Peek(buffer);

    public override void ShutdownSend() => EndOutput(isReset: false);

    public override void Reset()
    {
        EndOutput(isReset: true);
        Dispose();
    }

    public override bool TryGetOption(int level, int name, Span<byte> value) => false;

    protected override void Dispose(bool disposing)
    {
        if (disposing)
        {
            _input.CloseReading();
            EndOutput(isReset: false);
        }

        base.Dispose(disposing);
    }

    private void EndOutput(bool isReset)
    {
        if (Interlocked.Exchange(ref _hasEnded, 1) == 0)
        {
            _output.EndWriting(isReset);
            _peer!.OnPeerEnded?.Invoke();
        }
    }
}
