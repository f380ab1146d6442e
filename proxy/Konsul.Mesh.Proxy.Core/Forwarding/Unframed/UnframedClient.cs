using Konsul.Mesh.Http.Frames;
using Konsul.Mesh.Proxy.Core.Forwarding.FastPath;
using Konsul.Mesh.Proxy.Core.Forwarding.Pipeline;
using Konsul.Mesh.Proxy.Core.Requests;
using Konsul.Mesh.Transport.Loops;

namespace Konsul.Mesh.Proxy.Core.Forwarding.Unframed;

/// <summary>The fast path of one unframed call at a time. Its owner reuses it for later calls.</summary>
internal sealed class UnframedClient : IFastPathClient, IThreadPoolWorkItem
{
    private readonly UnframedCalls _owner;
    private readonly ConnectionState _connection;
    private readonly ForwardingServices _services;
    private readonly FastPathRequest _request;
    private readonly MessageBuffer _head;
    private volatile UnframedCall? _call;
    private volatile bool _isDisconnected;

    public UnframedClient(UnframedCalls owner, ConnectionState connection, RequestPipeline pipeline)
    {
        _owner = owner;
        _connection = connection;
        _services = pipeline.Services;
        _request = new FastPathRequest(this, connection, pipeline) { IsResentIfDeclined = true };
        _head = new MessageBuffer(_services.Options.Buffers);
    }

    public bool IsHttp2 => true;

    public CancellationToken Aborted => _call!.Aborted;

    /// <summary>Under a context or a scheduler of the app's own, the engine's awaits would capture it.</summary>
    private static bool IsPlainThread => SynchronizationContext.Current is null && TaskScheduler.Current == TaskScheduler.Default;

    /// <returns>Null if the fast path does not take the request.</returns>
    public Task<HttpResponseMessage>? TrySendAsync(HttpRequestMessage request, CancellationToken cancellation)
    {
        var isTaken = RequestHead.TryWrite(request, _head)
            && _request.TryParse(_head.Written.Span, hasHttp2Body: true, out var plain, out _) is true
            && _request.TryStart(plain, _head.Written) is null;
        if (!isTaken)
        {
            _head.Clear();
            return null;
        }

        var call = new UnframedCall(_connection.Listener.Address, _services.Options.Buffers);
        Interlocked.Exchange(ref _call, call);
        if (_isDisconnected)
        {
            Disconnect();
        }

        // A unary call's content is written at once, so that its message goes out with the head.
        var sending = call.SendAsync(request, cancellation);
        if (IsPlainThread && _owner.Context is { } context)
        {
            ExecutionContext.Run(context, static client => ((UnframedClient)client!).Execute(), this);
        }
        else
        {
            ThreadPool.UnsafeQueueUserWorkItem(this, preferLocal: false);
        }

        return sending;
    }

    /// <summary>Serves the call.</summary>
    public void Execute()
    {
        var turn = PoolTurn.Begin(takesAppWork: false);
        try
        {
            _request.Serve(body: null);
        }
        finally
        {
            turn.End();
        }
    }

    public IRequestBodyReader BeginBody() => _call!.RequestBody;

    public void EditResponseHead(MessageBuffer head, bool closes)
    {
        if (closes)
        {
            _owner.RequestClose();
        }
    }

    public ValueTask WriteAsync(MessageBuffer message, bool isEnd) => _call!.RespondAsync(message, isEnd);

    public void AllowHalfClose()
    {
        // The end of the content cannot be mistaken for a disconnect.
    }

    public void Abort() => _call?.Fail(
        new HttpProtocolException((long)Http2ErrorCode.Internal, "The mesh reset the call with INTERNAL_ERROR.", innerException: null));

    /// <summary>Fails the call, even if it is just being taken, because the engine stops.</summary>
    public void Disconnect()
    {
        _isDisconnected = true;
        var call = Interlocked.CompareExchange(ref _call, null, null);
        call?.Fail(new HttpIOException(HttpRequestError.ResponseEnded, "The mesh has stopped."));
    }

    public void Complete(bool isAborted, Task? upload, long now)
    {
        var call = _call!;
        _call = null;
        _head.Clear();
        call.EndServing();
        _owner.Return(this);
    }
}
