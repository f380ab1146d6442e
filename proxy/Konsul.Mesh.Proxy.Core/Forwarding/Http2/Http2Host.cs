using Konsul.Mesh.Http.Http2;
using Konsul.Mesh.Proxy.Core.Configuration;
using Konsul.Mesh.Proxy.Core.Forwarding.Pipeline;
using Konsul.Mesh.Proxy.Core.Forwarding.Yarp;
using Konsul.Mesh.Proxy.Core.Requests;
using Konsul.Mesh.Transport.Loops;
using Microsoft.AspNetCore.Hosting.Server;
using Microsoft.Extensions.Logging;

namespace Konsul.Mesh.Proxy.Core.Forwarding.Http2;

/// <summary>Serves the HTTP/2 connections of the local app and of ingress clients, and drains them when the proxy stops.</summary>
internal sealed class Http2Host(ILogger log)
{
    /// <summary>More than a sidecar adds to a request, pseudo-headers included.</summary>
    private const int OwnFields = 16;

    /// <summary>How long aborted requests get to finish, so that they are still logged. Kestrel waits as long.</summary>
    private static readonly TimeSpan AbortTimeout = TimeSpan.FromSeconds(1);

    private readonly TaskCompletionSource<IHttpApplication<RequestContext>> _application =
        new(TaskCreationOptions.RunContinuationsAsynchronously);

    private readonly Dictionary<Http2DownstreamConnection, Task> _open = [];

    /// <summary>The limits on HTTP clients, which Kestrel applies too.</summary>
    public static Http2ServerOptions LimitsOf(ProxyEngineOptions options)
    {
        var line = Math.Min(options.MaxRequestHeadBytes, options.MaxRequestLineBytes);
        var fields = options.MaxRequestHeaderCount + OwnFields;
        return new Http2ServerOptions
        {
            MaxStreams = options.MaxStreamsPerConnection,
            MaxRequestLineBytes = line,
            MaxHeaderCount = fields,

            // A request that one sidecar accepts must fit the next, where HTTP/2 also counts the request line and 32 bytes for each field.
            MaxHeadBytes = options.MaxRequestHeadBytes + line + (32 * fields),
            IdleTimeout = options.ClientKeepAlive,
            HeadTimeout = options.RequestHeadTimeout,
            Buffers = options.Buffers,
        };
    }

    /// <summary>The same for clients that are untrusted, and far enough away to need larger stream windows.</summary>
    public static Http2ServerOptions PublicLimitsOf(ProxyEngineOptions options) => LimitsOf(options) with
    {
        IsPublic = true,
        StreamWindow = 1024 * 1024,
        ConnectionWindow = 4 * 1024 * 1024,
        MaxProvokedResets = options.MaxEarlyResets,
        MaxDiscardedHeaders = options.MaxUselessFrames,
    };

    /// <summary>Connections wait until this is called.</summary>
    public void Start(IHttpApplication<RequestContext> application) => _application.SetResult(application);

    /// <summary>Completes when the connection is over.</summary>
    /// <param name="socket">Owned.</param>
    /// <param name="closing">Starts a graceful shutdown.</param>
    public async Task ServeAsync(Http2Socket socket, ConnectionState state, RequestPipeline pipeline, CancellationToken closing)
    {
        var application = await _application.Task.WaitAsync(closing);

        // The connection's timer belongs to the loop that creates it.
        await new LoopSwitch(socket.Loop);
        using var connection = new Http2DownstreamConnection(socket, state, pipeline, application, log)
        {
            ConnectionClosedRequested = closing,
        };
        var ended = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        lock (_open)
        {
            _open.Add(connection, ended.Task);
        }

        try
        {
            await connection.RunAsync();
        }
        finally
        {
            lock (_open)
            {
                _open.Remove(connection);
            }

            ended.SetResult();
        }
    }

    /// <summary>Called once the connections are closing. Aborts those that are still open at <paramref name="limit"/>.</summary>
    public async Task StopAsync(CancellationToken limit)
    {
        KeyValuePair<Http2DownstreamConnection, Task>[] open;
        lock (_open)
        {
            open = [.. _open];
        }

        var ended = Task.WhenAll(open.Select(c => c.Value));
        await ended.WaitAsync(limit).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        foreach (var (connection, _) in open.Where(c => !c.Value.IsCompleted))
        {
            connection.Abort();
        }

        await ended.WaitAsync(AbortTimeout, TimeProvider.System, CancellationToken.None)
            .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }
}
