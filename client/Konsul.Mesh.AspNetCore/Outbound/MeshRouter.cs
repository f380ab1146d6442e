using Konsul.Mesh.Proxy.Core.Outbound;

namespace Konsul.Mesh.AspNetCore.Outbound;

/// <summary>Sends a call for the mesh to a pool with the settings of the app's own handler, and any other to that handler.</summary>
internal sealed class MeshRouter : RoutingHandler
{
    /// <summary>gRPC's own retry policy makes a new request for each attempt, and says so in this header.</summary>
    private const string GrpcPreviousAttempts = "grpc-previous-rpc-attempts";

    private static readonly HttpRequestOptionsKey<bool> GrpcWaitForReady = new("WaitForReady");

    private readonly MeshRoutes _routes;
    private readonly MeshConnector _connector;
    private readonly bool _needsDns;

    /// <summary>Created at the first request, after which the app's settings are final.</summary>
    private readonly Lazy<MeshPool> _pool;

    public MeshRouter(HttpMessageHandler own, MeshRoutes routes, MeshConnector connector)
    {
        _routes = routes;
        _connector = connector;
        _needsDns = !ConnectCallbacks.IsSetOn(own);
        _pool = new(() => new MeshPool(own, routes, connector));
    }

    protected override async Task<HttpResponseMessage> RouteAsync(HttpRequestMessage request, bool isAsync, CancellationToken cancellation)
    {
        var route = await Await(FindRouteAsync(request, cancellation), isAsync).ConfigureAwait(false);
        if (route.IsMeshed)
        {
            try
            {
                MarkRepeat(request);
                MeshConnector.PassOn(route.LookupFailure, request);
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
            var response = await SendOutsideAsync(request, isAsync, cancellation).ConfigureAwait(false);
            OutsideReports.Report(_routes.Dialer, route, request, response);
            return response;
        }
        catch (Exception e)
        {
            OutsideReports.ReportFailure(_routes.Dialer, route, e);
            throw;
        }
    }

    protected override void Dispose(bool disposing)
    {
        if (disposing && _pool.IsValueCreated)
        {
            _pool.Value.Dispose();
        }

        base.Dispose(disposing);
    }

    private async ValueTask<Route> FindRouteAsync(HttpRequestMessage request, CancellationToken cancellation)
    {
        if (request.RequestUri is not { IsAbsoluteUri: true } target)
        {
            return default;
        }

        if (request.Options.TryGetValue(GrpcWaitForReady, out var waitsForReady) && waitsForReady)
        {
            await _routes.WaitForInstanceAsync(target, cancellation).ConfigureAwait(false);
        }

        await _routes.LoadAsync(target, cancellation).ConfigureAwait(false);

        // Service discovery leaves these schemes as they are when the app does not use it.
        if (target.Scheme is "https+http" or "http+https" && _routes.IsService(target))
        {
            target = request.RequestUri = new Uri(Uri.UriSchemeHttp + target.AbsoluteUri[target.Scheme.Length..]);
        }

        if (!IsHttp(target))
        {
            return default;
        }

        var pool = _pool.Value;
        var route = await _routes.FindAsync(pool.FirstHopTo(target), pool.ConnectTimeout, cancellation).ConfigureAwait(false);

        // The app's handler would only wait for DNS a second time. The pool fails the call as that would, with its span and its metrics.
        return route.LookupFailure is not null && _needsDns ? route with { IsMeshed = true } : route;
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
