using System.Net;
using System.Net.Sockets;
using System.Runtime.CompilerServices;
using System.Runtime.Versioning;
using Konsul.Mesh.Transport.Buffers;
using Konsul.Mesh.Transport.Loops;

namespace Konsul.Mesh.Transport.Sockets;

/// <summary>Accepts connections from a listening socket, which may be shared.</summary>
[SupportedOSPlatform("linux")]
internal sealed class LoopAccept : LoopOperation, IReadinessHandler, ISocketAcceptor
{
    /// <summary>The maximum consecutive accepts before yielding to the loop's open connections.</summary>
    private const int Burst = 16;
    private readonly EventLoop _loop;
    private readonly BufferBudget _budget;
    private readonly Socket _listening;
    private readonly EndPoint _local;
    private readonly SocketAddress _peer;
    private readonly ulong _key;
    private volatile int _isDisposed;
    private uint _taken;
    private bool _hasJustAccepted;
    private bool _hasSmallBuffers;

    /// <param name="listening">Owned.</param>
    public LoopAccept(EventLoop loop, Socket listening, BufferBudget budget)
    {
        _loop = loop;
        _budget = budget;
        _listening = listening;
        _local = listening.LocalEndPoint!;
        _peer = new SocketAddress(_local.AddressFamily, Libc.MaxAddressSize);
        Libc.SetNonBlocking(listening.SafeHandle);
        SizeReceiveBuffers();
        _key = loop.Register(listening.SafeHandle, this, Readiness.Input);
    }

    protected override bool IsBatchable => _taken % Burst == 0;

    [AsyncMethodBuilder(typeof(PoolingAsyncValueTaskMethodBuilder<>))]
    public async ValueTask<SocketStream> AcceptAsync(CancellationToken cancellation)
    {
        if (!TryFinish(cancellation, out var descriptor))
        {
            descriptor = await new ValueTask<int>(this, Token);
        }

        _taken++;
        if (descriptor >= 0)
        {
            SizeReceiveBuffers();
        }

        return descriptor >= 0 ? new LoopStream(_loop, descriptor, _local.Create(_peer), _budget) : throw FailureOf(descriptor);
    }

    public void OnReady(Readiness readiness) => Changed();

    public void Abort() => Dispose();

    public void Dispose()
    {
        if (Interlocked.Exchange(ref _isDisposed, 1) == 0)
        {
            _loop.Unregister(_key, _listening.SafeHandle);
            Close();
            _listening.Dispose();
        }
    }

    /// <remarks>
    /// On an empty backlog, accept still allocates a socket and a file, which costs several times as much as polling first.
    /// </remarks>
    protected override int Attempt()
    {
        var result = _hasJustAccepted && !Libc.IsReadable(_listening.SafeHandle) ? -Libc.Again : Libc.Accept(_listening.SafeHandle, _peer);
        _hasJustAccepted = result >= 0;
        return result;
    }

    protected override Exception Failure(SocketError error) => new SocketException((int)error);

    private void SizeReceiveBuffers()
    {
        var isSmall = !_budget.Reading.IsPlentiful;
        if (isSmall == _hasSmallBuffers)
        {
            return;
        }

        _hasSmallBuffers = isSmall;
        try
        {
            SocketBuffers.SizeListener(_listening, isSmall);
        }
        catch (ObjectDisposedException)
        {
            // The listener has stopped, and the connection that it has just accepted is served all the same.
        }
    }
}
