namespace Konsul.Mesh.Proxy.Core.Clusters;

/// <summary>Counts requests that start while their endpoint has no open connection, and rejects those beyond the pending limit.</summary>
internal sealed class PendingRequestLimiter(HttpMessageHandler inner, PeerLink link) : DelegatingHandler(inner)
{
    protected override Task<HttpResponseMessage> SendAsync(HttpRequestMessage request, CancellationToken cancellationToken) =>
        link.IsOpen ? base.SendAsync(request, cancellationToken) : WaitAsync(request, cancellationToken);

    private async Task<HttpResponseMessage> WaitAsync(HttpRequestMessage request, CancellationToken cancellation)
    {
        var circuit = link.BeginWait();
        try
        {
            return await base.SendAsync(request, cancellation);
        }
        finally
        {
            circuit?.EndWait();
        }
    }
}
