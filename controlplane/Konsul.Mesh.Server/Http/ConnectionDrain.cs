using System.Collections.Concurrent;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;
using Microsoft.AspNetCore.Server.Kestrel.Core;

namespace Konsul.Mesh.Server.Http;

/// <summary>
/// How clients leave a server that ends, so that none of them has a request cut off. A server that closes a connection of HTTP/1.1 between two
/// requests cannot know whether the next one is already on its way. So it says "Connection: close" with an answer, and closes of its own accord
/// only what was not used for a while. Queries that wait are answered with what there is.
/// </summary>
internal sealed class ConnectionDrain(TimeProvider time) : IDisposable
{
    /// <summary>A client that has paused for so long hardly begins again in the very moment in which its connection is closed.</summary>
    public static readonly TimeSpan IdleAfter = TimeSpan.FromSeconds(1);

    private static readonly TimeSpan LookEvery = TimeSpan.FromMilliseconds(10);
    private readonly ConcurrentDictionary<ConnectionUse, bool> _open = new();
    private readonly CancellationTokenSource _closing = new();

    /// <summary>Cancelled when clients are to go: what waits is answered.</summary>
    public CancellationToken Closing => _closing.Token;

    /// <summary>Connections of HTTP/1.1 that carry a request now.</summary>
    public int AtWork => _open.Keys.Count(c => c.IsAtWork);

    /// <summary>A client has a connection. From now on it is waited for, until <see cref="Watch"/> has seen its end.</summary>
    public void Accept(ConnectionContext connection)
    {
        var use = new ConnectionUse(this, time);
        connection.Features.Set(use);
        _open[use] = true;
    }

    /// <summary>Watches the accepted connections of a port; to be the first that does anything with them.</summary>
    public void Watch(ListenOptions listen) => listen.Use(next => connection => ServeAsync(connection, next));

    internal async Task ServeAsync(ConnectionContext connection, ConnectionDelegate next)
    {
        var use = connection.Features.GetRequiredFeature<ConnectionUse>();
        use.Open();
        try
        {
            await next(connection).ConfigureAwait(false);
        }
        finally
        {
            _open.TryRemove(use, out _);
        }
    }

    /// <summary>Around every request.</summary>
    public static async Task InvokeAsync(HttpContext http, RequestDelegate next)
    {
        if (http.Features.Get<ConnectionUse>() is not { } use)
        {
            await next(http).ConfigureAwait(false);
            return;
        }

        var isMultiplexed = !HttpProtocol.IsHttp11(http.Request.Protocol) && !HttpProtocol.IsHttp10(http.Request.Protocol);
        if (!isMultiplexed)
            http.Response.OnStarting(SayClose, http);
        use.Begin(isMultiplexed);
        try
        {
            await next(http).ConfigureAwait(false);
        }
        finally
        {
            use.End();
        }
    }

    /// <summary>Ends the blocking queries and streams.</summary>
    public Task CloseAsync() => _closing.CancelAsync();

    /// <summary>To be called when no connection is taken any more: returns when all clients that were at work have their answers and are gone.</summary>
    /// <exception cref="OperationCanceledException">Time is up; some are still there.</exception>
    public async Task EmptyAsync(CancellationToken forced)
    {
        await CloseAsync().ConfigureAwait(false);
        while (_open.Keys.Any(c => c.IsInUse(IdleAfter)))
            await Task.Delay(LookEvery, time, forced).ConfigureAwait(false);
    }

    public void Dispose() => _closing.Dispose();

    private static Task SayClose(object state)
    {
        var http = (HttpContext)state;
        if (http.Features.Get<ConnectionUse>() is { IsClosing: true })
            http.Response.Headers.Connection = "close";
        return Task.CompletedTask;
    }
}
