using Konsul.Mesh.Net;
using Konsul.Mesh.Proxy.Core.Configuration;

namespace Konsul.Mesh.Otlp;

/// <summary>Sends the exporter's requests, one at a time, and keeps the reason for a failure, which the exporter does not return.</summary>
internal sealed class CollectorHandler(TracingOptions options) : DelegatingHandler(CreateSockets(options))
{
    /// <summary>Why the last request failed; null if it got a successful response head.</summary>
    public string? Failure { get; private set; }

    /// <summary>The exporter's own thread waits here.</summary>
    protected override HttpResponseMessage Send(HttpRequestMessage request, CancellationToken cancellationToken) =>
        SendAsync(request, cancellationToken).GetAwaiter().GetResult();

    protected override async Task<HttpResponseMessage> SendAsync(HttpRequestMessage request, CancellationToken cancellationToken)
    {
        foreach (var (name, value) in options.Headers)
        {
            request.Headers.TryAddWithoutValidation(name, value);
        }

        try
        {
            var response = await base.SendAsync(request, cancellationToken);
            Failure = !response.IsSuccessStatusCode ? $"HTTP status {(int)response.StatusCode}"
                : response.Headers.NonValidated.TryGetValues("grpc-status", out var status) ? $"gRPC status {status}"
                : null;
            return response;
        }
        catch (Exception e) when (e is HttpRequestException or OperationCanceledException)
        {
            Failure = e is OperationCanceledException ? "the request timed out" : e.GetBaseException().Message;
            throw;
        }
    }

    private static SocketsHttpHandler CreateSockets(TracingOptions options)
    {
        // A redirect would take the headers' credentials along. Connections are renewed to follow DNS changes.
        var sockets = new SocketsHttpHandler
        {
            AllowAutoRedirect = false,
            UseProxy = false,
            UseCookies = false,
            ActivityHeadersPropagator = null,
            PooledConnectionLifetime = TimeSpan.FromMinutes(5),
        };
        sockets.SslOptions.Trusting(options.CaCertificates);
        return sockets;
    }
}
