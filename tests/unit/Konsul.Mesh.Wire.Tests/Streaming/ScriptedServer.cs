using System.Threading.Channels;
using Grpc.Core;
using Konsul.Mesh.TestKit;
using Konsul.Mesh.Wire.Mapping;
using Konsul.Mesh.Wire.V1;

namespace Konsul.Mesh.Wire.Tests.Streaming;

/// <summary>The server end of discovery streams, scripted by the test.</summary>
internal sealed class ScriptedServer(ManualTimeProvider time) : CallInvoker
{
    private static readonly TimeSpan Deadline = TimeSpan.FromMinutes(1);
    private readonly Channel<Stream> _streams = Channel.CreateUnbounded<Stream>();

    /// <summary>Set: the next streams fail at once with this.</summary>
    public Status? Failure { get; set; }

    public int Opened { get; private set; }

    public async Task<Stream> AcceptAsync() => await _streams.Reader.ReadAsync(TestContext.Current.CancellationToken).AsTask().WaitAsync(Deadline);

    public override AsyncDuplexStreamingCall<TRequest, TResponse> AsyncDuplexStreamingCall<TRequest, TResponse>(
        Method<TRequest, TResponse> method, string? host, CallOptions options)
    {
        Opened++;
        if (Failure is { } status)
        {
            throw new RpcException(status);
        }

        var stream = new Stream(time, options.CancellationToken);
        _streams.Writer.TryWrite(stream);
        return (AsyncDuplexStreamingCall<TRequest, TResponse>)(object)new AsyncDuplexStreamingCall<DeltaRequest, DeltaResponse>(
            stream, stream, Task.FromResult(new Metadata()), () => Status.DefaultSuccess, () => [], () => stream.End());
    }

    public override TResponse BlockingUnaryCall<TRequest, TResponse>(Method<TRequest, TResponse> method, string? host, CallOptions options, TRequest request) =>
        throw new NotSupportedException();

    public override AsyncUnaryCall<TResponse> AsyncUnaryCall<TRequest, TResponse>(
        Method<TRequest, TResponse> method, string? host, CallOptions options, TRequest request) => throw new NotSupportedException();

    public override AsyncServerStreamingCall<TResponse> AsyncServerStreamingCall<TRequest, TResponse>(
        Method<TRequest, TResponse> method, string? host, CallOptions options, TRequest request) => throw new NotSupportedException();

    public override AsyncClientStreamingCall<TRequest, TResponse> AsyncClientStreamingCall<TRequest, TResponse>(
        Method<TRequest, TResponse> method, string? host, CallOptions options) => throw new NotSupportedException();

    internal sealed class Stream(ManualTimeProvider time, CancellationToken cancelled) : IClientStreamWriter<DeltaRequest>, IAsyncStreamReader<DeltaResponse>
    {
        private readonly Channel<DeltaRequest> _up = Channel.CreateUnbounded<DeltaRequest>();
        private readonly Channel<DeltaResponse> _down = Channel.CreateUnbounded<DeltaResponse>();
        private volatile int _timersBefore;
        private RpcException? _rejection;

        public WriteOptions? WriteOptions { get; set; }

        public DeltaResponse Current { get; private set; } = new();

        /// <summary>
        /// Whether the client has sent its requests and armed its response timer. Advancing the clock earlier has no effect on it.
        /// </summary>
        public bool IsAwaited => time.CreatedTimers > _timersBefore;

        public Task WriteAsync(DeltaRequest message)
        {
            _timersBefore = time.CreatedTimers;
            return _rejection is null
                ? _up.Writer.WriteAsync(message.Clone(), cancelled).AsTask()
                : Task.FromException(new IOException("The request was aborted."));
        }

        public Task WriteAsync(DeltaRequest message, CancellationToken cancellationToken) => WriteAsync(message);

        public Task CompleteAsync() => Task.CompletedTask;

        public async Task<bool> MoveNext(CancellationToken cancellationToken)
        {
            if (!await _down.Reader.WaitToReadAsync(cancelled))
            {
                return _rejection is { } error ? throw error : false;
            }

            Current = await _down.Reader.ReadAsync(cancelled);
            return true;
        }

        public void Send(DeltaResponse response) => _down.Writer.TryWrite(response);

        /// <summary>As in Grpc.Net.Client, writes then fail in the transport and only a read has the status.</summary>
        public void Reject(Status status, Metadata? trailers = null)
        {
            _rejection = new RpcException(status, trailers ?? []);
            End();
        }

        public void End() => _down.Writer.TryComplete();

        public Task<DeltaRequest> ReadAsync() => _up.Reader.ReadAsync(TestContext.Current.CancellationToken).AsTask().WaitAsync(Deadline);

        /// <summary>The six subscriptions with which every stream begins.</summary>
        public async Task<List<DeltaRequest>> ReadSubscriptionsAsync()
        {
            var requests = new List<DeltaRequest>();
            while (requests.Count < ResourceKinds.InOrder.Count)
            {
                requests.Add(await ReadAsync());
            }

            // A client that has a snapshot, and so a trust bundle, follows them with a probe.
            if (requests.Any(r => r.Type == ResourceType.TrustBundle && r.InitialVersions.Count > 0))
            {
                Assert.Equal(new DeltaRequest(), await ReadAsync());
            }

            return requests;
        }
    }
}
