using Konsul.Mesh.Proxy.Core.Clusters.Dialing;
using Konsul.Mesh.Proxy.Core.Resilience;

namespace Konsul.Mesh.Proxy.Core.Clusters;

/// <summary>Counts the requests that begin while their instance has no open connection, until they are answered, and refuses them past the limit.</summary>
internal sealed class PendingRequestLimiter(HttpMessageHandler inner, PeerLink link, CircuitBreaker circuit) : DelegatingHandler(inner)
{
    protected override Task<HttpResponseMessage> SendAsync(HttpRequestMessage request, CancellationToken cancellationToken) =>
        link.IsOpen ? base.SendAsync(request, cancellationToken) : WaitAsync(request, cancellationToken);

    private async Task<HttpResponseMessage> WaitAsync(HttpRequestMessage request, CancellationToken cancellation)
    {
        if (!circuit.TryWait())
        {
            throw new DialException("Too many requests wait for a connection.") { IsOverflow = true };
        }

        try
        {
            return await base.SendAsync(request, cancellation).ConfigureAwait(false);
        }
        finally
        {
            circuit.EndWait();
        }
    }
}
