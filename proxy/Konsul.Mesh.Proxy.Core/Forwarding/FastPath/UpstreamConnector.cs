using Konsul.Mesh.Http.Http1;
using Konsul.Mesh.Http.Http2;
using Konsul.Mesh.Http.Messages;
using Konsul.Mesh.Proxy.Core.Clusters;
using Konsul.Mesh.Proxy.Core.Clusters.Dialing;
using Konsul.Mesh.Transport.Loops;

namespace Konsul.Mesh.Proxy.Core.Forwarding.FastPath;

/// <summary>Finds or opens the connection for one fast path exchange.</summary>
/// <param name="head">The complete request head, with which an HTTP/2 stream is opened.</param>
/// <param name="hints">Gets the 1xx responses; null discards them.</param>
/// <param name="isFresh">Whether idle connections are skipped, because one of them has just turned out to be closed.</param>
/// <param name="limit">Ends the wait, and later aborts the exchange.</param>
internal readonly struct UpstreamConnector(
    FastPathRequest request, MessageBuffer head, IInformationalResponseWriter? hints, bool isFresh, CancellationToken limit)
{
    /// <summary>Takes either an app's pool or a peer's link.</summary>
    /// <exception cref="DialException">The upstream cannot be reached, or too many requests are waiting for it.</exception>
    public ValueTask<IUpstreamExchange> BeginAsync(HttpMessageHandler? pool, PeerLink? link) =>
        TryBegin(pool ?? link!.KnownPool(request.IsGrpc)) is { } exchange ? new(exchange) : ConnectAsync(pool, link);

    private IUpstreamExchange? TryBegin(HttpMessageHandler? pool) => pool switch
    {
        Http1ConnectionPool http1 when !isFresh
            && http1.TryBegin(request.Plain.IsOnlyOnce, request.IsFromNewClient, request.Aborted) is { } begun => Wrap(begun),
        Http2ConnectionPool http2 when http2.TryBegin(head.Head, !request.Plain.HasBody, hints is not null) is { } stream => Wrap(stream),
        _ => null,
    };

    private async ValueTask<IUpstreamExchange> ConnectAsync(HttpMessageHandler? app, PeerLink? link)
    {
        using var either = CancellationTokenSource.CreateLinkedTokenSource(request.Aborted, limit);
        var (loop, circuit) = (EventLoop.Current, link?.BeginWait());
        try
        {
            while (true)
            {
                var pool = app ?? await link!.SelectPoolAsync(request.IsGrpc, request.Protocol is "HTTP/2", either.Token);

                // Each loop has its own connections.
                await new LoopSwitch(loop);
                try
                {
                    return TryBegin(pool) ?? await DialAsync(pool, either.Token);
                }
                catch (PeerUpgradedException)
                {
                    // The new connection has become a kmux link.
                }
            }
        }
        finally
        {
            circuit?.EndWait();
            await new LoopSwitch(loop);
        }
    }

    private async ValueTask<IUpstreamExchange> DialAsync(HttpMessageHandler pool, CancellationToken dialing) =>
        pool is Http2ConnectionPool http2
            ? Wrap(await http2.BeginAsync(head.Written, !request.Plain.HasBody, hints is not null, dialing))
            : Wrap(await ((Http1ConnectionPool)pool).DialAsync(dialing, request.Aborted));

    private Http1UpstreamExchange Wrap(Http1Exchange exchange) => new(exchange, request.Plain.IsOnlyOnce, limit) { Hints = hints };

    private Http2UpstreamExchange Wrap(Http2ClientStream stream) =>
        new(stream, !request.Plain.HasBody, limit, request.Aborted) { Hints = hints };
}
