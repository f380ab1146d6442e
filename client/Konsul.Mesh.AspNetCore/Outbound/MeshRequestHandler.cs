using Konsul.Mesh.Proxy.Core.Outbound;

namespace Konsul.Mesh.AspNetCore.Outbound;

/// <summary>The last handler before a client's connections. It prepares each attempt of a request that is meant for the mesh.</summary>
internal sealed class MeshRequestHandler(MeshConnector connector, AttachedHandler below) : DelegatingHandler
{
    /// <summary>gRPC's own retry policy makes a new request for each attempt, and says so in this header.</summary>
    private const string GrpcPreviousAttempts = "grpc-previous-rpc-attempts";

    /// <summary>
    /// Takes the calls to names that joined the mesh after the first pool had dialed them outside it. A pool cannot be told to retire a
    /// connection, and closing one would lose its call in flight.
    /// </summary>
    private readonly Lazy<HttpMessageInvoker> _secondPool = new(() => new HttpMessageInvoker(below.CreateCopy()));

    protected override Task<HttpResponseMessage> SendAsync(HttpRequestMessage request, CancellationToken cancellationToken)
    {
        var loading = LoadAsync(request, cancellationToken);
        if (!loading.IsCompletedSuccessfully)
        {
            return SendLaterAsync(loading, request, cancellationToken);
        }

        return SendLoadedAsync(request, cancellationToken);
    }

    protected override HttpResponseMessage Send(HttpRequestMessage request, CancellationToken cancellationToken)
    {
        LoadAsync(request, cancellationToken).AsTask().GetAwaiter().GetResult();
        Prepare(request);
        return NeedsSecondPool(request) ? _secondPool.Value.Send(request, cancellationToken) : base.Send(request, cancellationToken);
    }

    protected override void Dispose(bool disposing)
    {
        if (disposing && _secondPool.IsValueCreated)
        {
            _secondPool.Value.Dispose();
        }

        base.Dispose(disposing);
    }

    private bool NeedsSecondPool(HttpRequestMessage request) =>
        request.RequestUri is { IsAbsoluteUri: true } target && below.MayBypassMesh(target);

    private Task<HttpResponseMessage> SendLoadedAsync(HttpRequestMessage request, CancellationToken cancellation)
    {
        Prepare(request);
        return NeedsSecondPool(request) ? _secondPool.Value.SendAsync(request, cancellation) : base.SendAsync(request, cancellation);
    }

    private ValueTask LoadAsync(HttpRequestMessage request, CancellationToken cancellation) =>
        request.RequestUri is { IsAbsoluteUri: true } target ? connector.LoadAsync(target, cancellation) : default;

    private async Task<HttpResponseMessage> SendLaterAsync(ValueTask loading, HttpRequestMessage request, CancellationToken cancellation)
    {
        await loading.ConfigureAwait(false);
        return await SendLoadedAsync(request, cancellation).ConfigureAwait(false);
    }

    private void Prepare(HttpRequestMessage request)
    {
        if (request.RequestUri is not { IsAbsoluteUri: true } target)
        {
            return;
        }

        // Service discovery leaves these schemes as they are when the app does not use it.
        if (target.Scheme is "https+http" or "http+https" && connector.IsService(target))
        {
            target = request.RequestUri = new Uri(Uri.UriSchemeHttp + target.AbsoluteUri[target.Scheme.Length..]);
        }

        var isRepeat = AttemptCounter.CountAttempt(request) > 1 || request.Headers.NonValidated.Contains(GrpcPreviousAttempts);
        if (isRepeat)
        {
            request.Headers.Remove(InProcessDialer.RepeatHeader);
            if (connector.ReadsRequestsTo(target))
            {
                request.Headers.TryAddWithoutValidation(InProcessDialer.RepeatHeader, "1");
            }
        }
    }
}
