using System.Net.Sockets;
using Konsul.Mesh.Transport.Loops;

namespace Konsul.Mesh.Transport.Sockets;

/// <summary>Takes connections from a listening socket; others may take from it as well.</summary>
internal sealed class LoopAccept : LoopOperation, IReadinessHandler, ISocketAcceptor
{
    /// <summary>Connections that are taken at once, before the open ones of the loop have their turn.</summary>
    private const int Burst = 16;
    private readonly EventLoop _loop;
    private readonly Socket _listening;
    private readonly ulong _key;
    private volatile int _isDisposed;
    private uint _taken;

    /// <param name="loop">Where to wait.</param>
    /// <param name="listening">Owned.</param>
    public LoopAccept(EventLoop loop, Socket listening)
    {
        _loop = loop;
        _listening = listening;
        Libc.SetBlocking(listening.SafeHandle, false);
        _key = loop.Register(listening.SafeHandle, this, Readiness.Input);
    }

    protected override bool IsCall => _taken % Burst == 0;

    public async ValueTask<Socket> AcceptAsync(CancellationToken cancellation)
    {
        if (!TryFinish(cancellation, out var descriptor))
        {
            descriptor = await new ValueTask<int>(this, Token).ConfigureAwait(false);
        }

        _taken++;
        return descriptor >= 0 ? new Socket(new SafeSocketHandle(descriptor, ownsHandle: true)) : throw FailureOf(descriptor);
    }

    public void OnReady(Readiness readiness) => Changed();

    public void Abort() => Dispose();

    public void Dispose()
    {
        if (Interlocked.Exchange(ref _isDisposed, 1) == 0)
        {
            _loop.Unregister(_listening.SafeHandle, _key);
            Close();
            _listening.Dispose();
        }
    }

    protected override int Attempt() => Libc.Accept(_listening.SafeHandle);

    protected override Exception Failure(SocketError error) => new SocketException((int)error);
}
