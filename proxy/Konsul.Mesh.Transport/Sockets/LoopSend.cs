using System.Net.Sockets;
using System.Runtime.Versioning;
using Konsul.Mesh.Transport.Loops;

namespace Konsul.Mesh.Transport.Sockets;

/// <summary>Sends a whole buffer or, for <see cref="SendSomeAsync"/>, as much as the kernel accepts at once.</summary>
[SupportedOSPlatform("linux")]
internal sealed class LoopSend(LoopStream stream) : LoopOperation
{
    private ReadOnlyMemory<byte> _rest;
    private bool _sendsAll;
    private bool _isLast;

    /// <summary>With <paramref name="isLast"/>, FIN follows the bytes.</summary>
    public ValueTask SendAllAsync(ReadOnlyMemory<byte> bytes, bool isLast, CancellationToken cancellation)
    {
        (_rest, _sendsAll, _isLast) = (bytes, true, isLast);
        if (!TryFinish(cancellation, out var result))
        {
            return new ValueTask(this, Token);
        }

        return result >= 0 ? default : ValueTask.FromException(FailureOf(result));
    }

    /// <returns>The number of bytes sent.</returns>
    public ValueTask<int> SendSomeAsync(ReadOnlyMemory<byte> bytes, CancellationToken cancellation)
    {
        (_rest, _sendsAll, _isLast) = (bytes, false, false);
        if (!TryFinish(cancellation, out var count))
        {
            return new ValueTask<int>(this, Token);
        }

        return count >= 0 ? new ValueTask<int>(count) : ValueTask.FromException<int>(FailureOf(count));
    }

    public override SocketCall? Describe() => _isLast ? null : new SocketCall(stream.Handle, _rest, IsSend: true);

    protected override int Attempt()
    {
        while (!_rest.IsEmpty)
        {
            var count = Libc.Send(stream.Handle, _rest.Span, isCorked: _isLast);
            stream.Buffers?.OnTransferred(count);
            if (count < 0 || !_sendsAll)
            {
                return count;
            }

            _rest = _rest[count..];
        }

        if (_isLast)
        {
            stream.ShutdownSend();
        }

        return 0;
    }

    protected override void WaitsForReadiness() => stream.Watch(Readiness.Output);

    protected override int HandleResult(int count)
    {
        stream.Buffers?.OnTransferred(count);
        if (count < 0 || !_sendsAll)
        {
            return count;
        }

        _rest = _rest[count..];
        return Attempt();
    }

    protected override Exception Failure(SocketError error)
    {
        var inner = new SocketException((int)error);
        return new IOException($"Unable to write to the connection: {inner.Message}.", inner);
    }
}
