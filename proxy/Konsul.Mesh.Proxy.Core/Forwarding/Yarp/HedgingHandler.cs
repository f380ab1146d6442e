using Konsul.Mesh.Http.Messages;
using Konsul.Mesh.Proxy.Core.Forwarding.Pipeline;

namespace Konsul.Mesh.Proxy.Core.Forwarding.Yarp;

/// <summary>Sends YARP's request through a <see cref="RequestHedge"/>.</summary>
internal sealed class HedgingHandler(RequestHedge hedge, bool isGrpc) : HttpMessageHandler
{
    protected override Task<HttpResponseMessage> SendAsync(HttpRequestMessage request, CancellationToken cancellationToken)
    {
        var sent = 0;
        return hedge.SendAsync(
            (link, limit) => link.InvokerFor(isGrpc).SendAsync(sent++ == 0 ? request : Copy(request), limit), static r => (int)r.StatusCode,
            cancellationToken);
    }

    private static HttpRequestMessage Copy(HttpRequestMessage request)
    {
        var copy = new HttpRequestMessage(request.Method, request.RequestUri);
        (copy.Version, copy.VersionPolicy) = (request.Version, request.VersionPolicy);
        foreach (var (name, values) in request.Headers.NonValidated)
        {
            copy.Headers.TryAddWithoutValidation(name, values);
        }

        copy.SetSendOptions(request.GetSendOptions());
        return copy;
    }
}
