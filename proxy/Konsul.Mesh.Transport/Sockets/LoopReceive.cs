using System.Net.Sockets;
using System.Runtime.InteropServices;
using System.Runtime.Versioning;
using Konsul.Mesh.Transport.Buffers;
using Konsul.Mesh.Transport.Loops;

namespace Konsul.Mesh.Transport.Sockets;

/// <summary>Receives available data. With an empty buffer, it waits until the socket is readable.</summary>
[SupportedOSPlatform("linux")]
internal sealed class LoopReceive(LoopStream stream) : LoopOperation
{
    private Memory<byte> _buffer;

    /// <summary>The turns of the last successful receive and of the last readiness event.</summary>
    private int _takenAt = stream.Loop.Turn - 2;
    private int _notifiedAt = stream.Loop.Turn - 2;

    /// <summary>A peek has found data or the end, and nothing was received since.</summary>
    private bool _isReadable;

    /// <summary>The peer sent FIN or the connection failed, so no further event will arrive.</summary>
    private volatile bool _isOver;

    public bool HasEnded => _isOver;

    protected override bool IsBatchable => !_buffer.IsEmpty;

    public void Changed(Readiness readiness)
    {
        _notifiedAt = stream.Loop.Turn;
        _isOver |= (readiness & (Readiness.InputEnded | Readiness.HangUp | Readiness.Error)) != 0;
        Changed();
    }

    /// <summary>Another loop watches the socket from now on.</summary>
    public void Moved() => _takenAt = _notifiedAt = stream.Loop.Turn;

    /// <summary>The first receive waits for readiness without trying.</summary>
    public void AssumeEmpty()
    {
        MarkAttempt();
        MarkExhausted();
    }

    /// <inheritdoc cref="SocketStream.Peek"/>
    public int Peek(Span<byte> buffer)
    {
        MarkAttempt();
        var count = Libc.Receive(stream.Handle, buffer, peeks: true);
        _isReadable = count >= 0;
        if (count != -Libc.Again)
        {
            return _isReadable ? count : throw FailureOf(count);
        }

        MarkExhausted();
        return -1;
    }

    public ValueTask<int> ReceiveAsync(Memory<byte> buffer, CancellationToken cancellation)
    {
        _buffer = buffer;
        if (!TryFinish(cancellation, out var count))
        {
            return new ValueTask<int>(this, Token);
        }

        return count >= 0 ? new ValueTask<int>(count) : ValueTask.FromException<int>(FailureOf(count));
    }

    public override SocketCall? Describe() => IsBatchable ? new SocketCall(stream.Handle, _buffer, IsSend: false) : null;

    /// <remarks>An event just after a receive may refer to the data already read. A later one means new data.</remarks>
    protected override int Attempt() =>
        !_buffer.IsEmpty ? HandleResult(Libc.Receive(stream.Handle, _buffer.Span))
        : _isReadable || _notifiedAt - _takenAt > 1 ? 0
        : Math.Min(Libc.Receive(stream.Handle, stackalloc byte[1], peeks: true), 0);

    protected override void WaitsForReadiness() => stream.Watch(Readiness.Input);

    protected override int HandleResult(int count)
    {
        stream.Buffers?.OnTransferred(count);
        _isReadable = false;
        if (count >= 0)
        {
            _takenAt = stream.Loop.Turn;
            if (count < _buffer.Length && !_isOver)
            {
                MarkExhausted();
            }
        }
        else if (MemoryMarshal.TryGetMemoryManager<byte, LazyBlock>(_buffer, out var lazy))
        {
            // The attempt has rented its block, and the wait may be long.
            lazy.Release();
        }

        return count;
    }

    protected override Exception Failure(SocketError error)
    {
        var inner = new SocketException((int)error);
        return new IOException($"Unable to read from the connection: {inner.Message}.", inner);
    }
}
