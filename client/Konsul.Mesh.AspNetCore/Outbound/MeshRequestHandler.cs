using Konsul.Mesh.Model.Catalog;
using Konsul.Mesh.Proxy.Core.Outbound;

namespace Konsul.Mesh.AspNetCore.Outbound;

/// <summary>The last handler before a client's connections. It prepares each attempt of a request that is meant for the mesh.</summary>
internal sealed class MeshRequestHandler(MeshConnector connector) : DelegatingHandler
{
    /// <summary>gRPC's own retry policy makes a new request for each attempt, and says so in this header.</summary>
    private const string GrpcPreviousAttempts = "grpc-previous-rpc-attempts";

    protected override Task<HttpResponseMessage> SendAsync(HttpRequestMessage request, CancellationToken cancellationToken)
    {
        var loading = LoadAsync(request, cancellationToken);
        if (!loading.IsCompletedSuccessfully)
        {
            return SendLaterAsync(loading, request, cancellationToken);
        }

        Prepare(request);
        return base.SendAsync(request, cancellationToken);
    }

    protected override HttpResponseMessage Send(HttpRequestMessage request, CancellationToken cancellationToken)
    {
        LoadAsync(request, cancellationToken).AsTask().GetAwaiter().GetResult();
        Prepare(request);
        return base.Send(request, cancellationToken);
    }

    /// <summary>
    /// The mesh supplies the TLS of <c>https://NAME</c>. A port, or a service whose protocol is tcp, means that the app behind it speaks
    /// TLS itself. Service discovery leaves <c>https+http</c> as it is when the app does not use it.
    /// </summary>
    private static string? PlainSchemeOf(Uri target, ServiceProtocol protocol) => target.Scheme switch
    {
        "https+http" or "http+https" => Uri.UriSchemeHttp,
        "https" when target.IsDefaultPort && protocol != ServiceProtocol.Tcp => Uri.UriSchemeHttp,
        "wss" when target.IsDefaultPort && protocol != ServiceProtocol.Tcp => Uri.UriSchemeWs,
        _ => null,
    };

    private ValueTask LoadAsync(HttpRequestMessage request, CancellationToken cancellation) =>
        request.RequestUri is { IsAbsoluteUri: true } target ? connector.LoadAsync(target, cancellation) : default;

    private async Task<HttpResponseMessage> SendLaterAsync(ValueTask loading, HttpRequestMessage request, CancellationToken cancellation)
    {
        await loading.ConfigureAwait(false);
        Prepare(request);
        return await base.SendAsync(request, cancellation).ConfigureAwait(false);
    }

    private void Prepare(HttpRequestMessage request)
    {
        if (request.RequestUri is not { IsAbsoluteUri: true } target)
        {
            return;
        }

        var protocol = target.Scheme == Uri.UriSchemeHttp ? null : connector.ProtocolOf(target);
        if (protocol is not null && PlainSchemeOf(target, protocol.Value) is { } plain)
        {
            target = request.RequestUri = new Uri(plain + target.AbsoluteUri[target.Scheme.Length..]);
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
