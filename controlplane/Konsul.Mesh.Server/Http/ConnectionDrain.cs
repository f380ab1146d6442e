using System.Collections.Concurrent;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;
using Microsoft.AspNetCore.Server.Kestrel.Core;

namespace Konsul.Mesh.Server.Http;

/// <summary>
/// Drains connections at shutdown without cutting off requests. Closing an HTTP/1.1 connection between requests races with the next one, so
/// the server sends "Connection: close" with a response and itself closes only idle connections. Blocking queries return their current
/// result.
/// </summary>
internal sealed class ConnectionDrain(TimeProvider time) : IDisposable
{
    /// <summary>A client idle for this long is unlikely to send a request just as its connection closes.</summary>
    public static readonly TimeSpan IdleAfter = TimeSpan.FromSeconds(1);

    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(10);
    private readonly ConcurrentDictionary<ConnectionUse, bool> _open = new();
    private readonly CancellationTokenSource _closing = new();

    /// <summary>Canceled when draining starts, which ends blocking queries.</summary>
    public CancellationToken Closing => _closing.Token;

    /// <summary>HTTP/1.1 connections with a request in progress.</summary>
    public int ActiveCount => _open.Keys.Count(c => c.IsActive);

    /// <summary>Tracks a new connection. Draining waits for it until <see cref="Watch"/> sees it close.</summary>
    public void Accept(ConnectionContext connection)
    {
        var use = new ConnectionUse(this, time);
        connection.Features.Set(use);
        _open[use] = true;
    }

    /// <summary>Must be the listener's first connection middleware.</summary>
    public void Watch(ListenOptions listen) => listen.Use(next => connection => ServeAsync(connection, next));

    internal async Task ServeAsync(ConnectionContext connection, ConnectionDelegate next)
    {
        var use = connection.Features.GetRequiredFeature<ConnectionUse>();
        use.Open();
        try
        {
            await next(connection);
        }
        finally
        {
            _open.TryRemove(use, out _);
        }
    }

    /// <summary>The request middleware.</summary>
    public static async Task InvokeAsync(HttpContext http, RequestDelegate next)
    {
        if (http.Features.Get<ConnectionUse>() is not { } use)
        {
            await next(http);
            return;
        }

        var isMultiplexed = !HttpProtocol.IsHttp11(http.Request.Protocol) && !HttpProtocol.IsHttp10(http.Request.Protocol);
        if (!isMultiplexed)
            http.Response.OnStarting(AddCloseHeader, http);
        use.Begin(isMultiplexed);
        try
        {
            await next(http);
        }
        finally
        {
            use.End();
        }
    }

    /// <summary>Ends the blocking queries and streams.</summary>
    public Task CloseAsync() => _closing.CancelAsync();

    /// <summary>
    /// Waits until active clients have received their responses and disconnected. Call after the listeners stop accepting.
    /// </summary>
    /// <exception cref="OperationCanceledException">The drain timed out.</exception>
    public async Task EmptyAsync(CancellationToken forced)
    {
        await CloseAsync();
        while (_open.Keys.Any(c => c.IsInUse(IdleAfter)))
            await Task.Delay(PollInterval, time, forced);
    }

    public void Dispose() => _closing.Dispose();

    private static Task AddCloseHeader(object state)
    {
        var http = (HttpContext)state;
        if (http.Features.Get<ConnectionUse>() is { IsClosing: true })
            http.Response.Headers.Connection = "close";
        return Task.CompletedTask;
    }
}
