namespace Konsul.Mesh.AspNetCore.Outbound;

/// <summary>The library's handler directly above one of the app's primary handlers. One method serves both kinds of call.</summary>
internal abstract class RoutingHandler : DelegatingHandler
{
    /// <summary>A synchronous call stays on its own thread.</summary>
    protected static ValueTask<Route> Await(ValueTask<Route> finding, bool isAsync) =>
        isAsync || finding.IsCompleted ? finding : new(finding.AsTask().GetAwaiter().GetResult());

    /// <summary>The app's handler refuses any other scheme.</summary>
    protected static bool IsHttp(Uri target) => target.Scheme is "http" or "https" or "ws" or "wss";

    protected sealed override Task<HttpResponseMessage> SendAsync(HttpRequestMessage request, CancellationToken cancellationToken) =>
        RouteAsync(request, isAsync: true, cancellationToken);

    protected sealed override HttpResponseMessage Send(HttpRequestMessage request, CancellationToken cancellationToken) =>
        RouteAsync(request, isAsync: false, cancellationToken).GetAwaiter().GetResult();

    protected abstract Task<HttpResponseMessage> RouteAsync(HttpRequestMessage request, bool isAsync, CancellationToken cancellation);

    protected Task<HttpResponseMessage> SendOutsideAsync(HttpRequestMessage request, bool isAsync, CancellationToken cancellation) =>
        isAsync ? base.SendAsync(request, cancellation) : Task.FromResult(base.Send(request, cancellation));
}
