using Konsul.Mesh.Proxy.Core.Outbound;

namespace Konsul.Mesh.AspNetCore.Outbound;

/// <summary>
/// Sits directly above one of the app's primary handlers. A call for the mesh goes to a pool with the same settings, and any other to the
/// app's own handler.
/// </summary>
internal sealed class MeshRouter : DelegatingHandler
{
    /// <summary>gRPC's own retry policy makes a new request for each attempt, and says so in this header.</summary>
    private const string GrpcPreviousAttempts = "grpc-previous-rpc-attempts";

    private readonly MeshRoutes _routes;
    private readonly MeshConnector _connector;
    private readonly bool _usesDns;

    /// <summary>Created at the first request, after which the app's settings are final.</summary>
    private readonly Lazy<MeshPool> _pool;

    public MeshRouter(HttpMessageHandler own, MeshRoutes routes, MeshConnector connector)
    {
        _routes = routes;
        _connector = connector;

        // Read now, because a gRPC channel adds a callback later, which dials the addresses in its requests.
        _usesDns = own is not SocketsHttpHandler { ConnectCallback: not null };
        _pool = new(() => new MeshPool(own, _usesDns, routes, connector));
    }

    protected override Task<HttpResponseMessage> SendAsync(HttpRequestMessage request, CancellationToken cancellationToken) =>
        RouteAsync(request, isAsync: true, cancellationToken);

    protected override HttpResponseMessage Send(HttpRequestMessage request, CancellationToken cancellationToken) =>
        RouteAsync(request, isAsync: false, cancellationToken).GetAwaiter().GetResult();

    protected override void Dispose(bool disposing)
    {
        if (disposing && _pool.IsValueCreated)
        {
            _pool.Value.Dispose();
        }

        base.Dispose(disposing);
    }

    /// <summary>A synchronous call stays on its own thread.</summary>
    private static ValueTask<Route> Await(ValueTask<Route> finding, bool isAsync) =>
        isAsync || finding.IsCompleted ? finding : new(finding.AsTask().GetAwaiter().GetResult());

    private async Task<HttpResponseMessage> RouteAsync(HttpRequestMessage request, bool isAsync, CancellationToken cancellation)
    {
        var route = await Await(FindRouteAsync(request, cancellation), isAsync).ConfigureAwait(false);
        if (route.IsMeshed)
        {
            try
            {
                MarkRepeat(request);
                var mesh = _pool.Value.Client;
                return isAsync ? await mesh.SendAsync(request, cancellation).ConfigureAwait(false) : mesh.Send(request, cancellation);
            }
            catch (HttpRequestException e) when (e.GetBaseException() is OutsideHostException)
            {
                // The redirect has rewritten the request, and has taken away the credentials that must not follow it.
                request.Headers.Remove(InProcessDialer.RepeatHeader);
                route = await Await(FindRouteAsync(request, cancellation), isAsync).ConfigureAwait(false);
            }
        }

        try
        {
            var response = isAsync ? await base.SendAsync(request, cancellation).ConfigureAwait(false) : base.Send(request, cancellation);
            OutsideReports.Report(_routes.Dialer, route, request, response);
            return response;
        }
        catch (Exception e)
        {
            OutsideReports.ReportFailure(_routes.Dialer, route, e);
            throw;
        }
    }

    private async ValueTask<Route> FindRouteAsync(HttpRequestMessage request, CancellationToken cancellation)
    {
        if (request.RequestUri is not { IsAbsoluteUri: true } target)
        {
            return default;
        }

        await _routes.LoadAsync(target, cancellation).ConfigureAwait(false);

        // Service discovery leaves these schemes as they are when the app does not use it.
        if (target.Scheme is "https+http" or "http+https" && _routes.IsService(target))
        {
            target = request.RequestUri = new Uri(Uri.UriSchemeHttp + target.AbsoluteUri[target.Scheme.Length..]);
        }

        // The app's handler refuses any other scheme.
        return target.Scheme is "http" or "https" or "ws" or "wss"
            ? await _routes.FindAsync(_pool.Value.FirstHopTo(target), _usesDns, cancellation).ConfigureAwait(false)
            : default;
    }

    private void MarkRepeat(HttpRequestMessage request)
    {
        var isRepeat = AttemptCounter.CountAttempt(request) > 1 || request.Headers.NonValidated.Contains(GrpcPreviousAttempts);
        if (isRepeat)
        {
            request.Headers.Remove(InProcessDialer.RepeatHeader);
            if (_connector.ReadsRequestsTo(request.RequestUri!))
            {
                request.Headers.TryAddWithoutValidation(InProcessDialer.RepeatHeader, "1");
            }
        }
    }
}
