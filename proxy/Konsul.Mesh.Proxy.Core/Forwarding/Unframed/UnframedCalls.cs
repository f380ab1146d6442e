using Konsul.Mesh.Proxy.Core.Forwarding.FastPath;
using Konsul.Mesh.Proxy.Core.Forwarding.Pipeline;
using Konsul.Mesh.Proxy.Core.Requests;

namespace Konsul.Mesh.Proxy.Core.Forwarding.Unframed;

/// <summary>
/// The gRPC calls that the app in this process hands over beside one of its HTTP/2 connections. They are requests of that connection, so
/// they share its destination, its timeouts and its drain. A call that the fast path cannot take is left to the connection itself.
/// </summary>
internal sealed class UnframedCalls(ConnectionState connection, RequestPipeline pipeline, UnframedSenders senders, Action requestClose)
    : IUnframedSender
{
    /// <summary>More are left over only from a burst.</summary>
    private const int MaxUnused = 64;

    private readonly Lock _lock = new();
    private readonly Stack<UnframedClient> _unused = new();
    private readonly HashSet<UnframedClient> _inUse = [];
    private readonly TaskCompletionSource _ended = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private bool _isClosed;

    /// <summary>The connection's own. Calls are served in it, so that the engine never sees the async locals of a caller.</summary>
    public ExecutionContext? Context { get; } = ExecutionContext.Capture();

    /// <summary>Sends GOAWAY on the connection, and ends in <see cref="Close"/>.</summary>
    public Action RequestClose => requestClose;

    /// <summary>Completes after <see cref="Close"/>, with the last call.</summary>
    public Task Ended => _ended.Task;

    /// <returns>Null unless the connection's client wants to hand over calls.</returns>
    public static UnframedCalls? TryOpen(ConnectionState connection, RequestPipeline pipeline, Action requestClose)
    {
        if (connection.InProcess?.Unframed is not { } senders || !FastPathRequest.IsEnabled(pipeline.Services.Options))
        {
            return null;
        }

        var calls = new UnframedCalls(connection, pipeline, senders, requestClose);
        senders.Add(calls);
        return calls;
    }

    public Task<HttpResponseMessage>? TrySendAsync(HttpRequestMessage request, CancellationToken cancellation)
    {
        if (!RequestHead.IsGrpcCall(request) || TryRent() is not { } client)
        {
            return null;
        }

        var sending = client.TrySendAsync(request, cancellation);
        if (sending is null)
        {
            Return(client);
        }

        return sending;
    }

    public void Return(UnframedClient client)
    {
        lock (_lock)
        {
            _inUse.Remove(client);
            if (_unused.Count < MaxUnused)
            {
                _unused.Push(client);
            }

            EndIfDone();
        }
    }

    /// <summary>Takes no further calls. The open ones go on.</summary>
    public void Close()
    {
        senders.Remove(this);
        lock (_lock)
        {
            _isClosed = true;
            EndIfDone();
        }
    }

    /// <summary>Fails the open calls, as the loss of a connection does.</summary>
    public void Abort()
    {
        Close();
        UnframedClient[] open;
        lock (_lock)
        {
            open = [.. _inUse];
        }

        foreach (var client in open)
        {
            client.Disconnect();
        }
    }

    private UnframedClient? TryRent()
    {
        lock (_lock)
        {
            if (_isClosed || _inUse.Count >= pipeline.Services.Options.MaxStreamsPerConnection)
            {
                return null;
            }

            var client = _unused.TryPop(out var unused) ? unused : new UnframedClient(this, connection, pipeline);
            _inUse.Add(client);
            return client;
        }
    }

    private void EndIfDone()
    {
        if (_isClosed && _inUse.Count == 0)
        {
            _ended.TrySetResult();
        }
    }
}
