using System.Net;
using Konsul.Mesh.Proxy.Core.Clusters;
using Konsul.Mesh.Proxy.Core.Forwarding.Yarp;
using Konsul.Mesh.Proxy.Core.Routing;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;
using Yarp.ReverseProxy.Forwarder;

namespace Konsul.Mesh.Proxy.Core.Outbound;

/// <summary>
/// A request that is being copied for a mirror. It counts against the rule's concurrency limit until it is sent or disposed.
/// </summary>
/// <param name="mirror">The mirror target, whose concurrency slot this request holds.</param>
/// <param name="body">Null for a request without one.</param>
internal sealed class MirroredRequest(RequestMirror mirrors, MirrorStep mirror, MirroredBody? body) : IDisposable
{
    /// <summary>End-to-end headers that YARP's default transformer drops.</summary>
    private static readonly string[] DroppedByYarp =
    [
        "Upgrade-Insecure-Requests", "Alt-Svc", "Proxy-Authorization", "Proxy-Authenticate", "Proxy-Authentication-Info", "Proxy-Features",
        "Proxy-Instruction", "Security-Scheme", "Close",
    ];

    private bool _sent;

    /// <summary>Sends the copy with the original's forwarded headers, unless the buffered body is incomplete.</summary>
    public async ValueTask SendAsync(HttpContext http, string? traceId)
    {
        if (body is { IsWhole: false })
        {
            mirrors.Drop(mirror);
            return;
        }

        var request = new HttpRequestMessage(HttpMethod.Parse(http.Request.Method), (Uri?)null)
        {
            Version = HttpVersion.Version20,
            VersionPolicy = HttpVersionPolicy.RequestVersionExact,
            Content = body is null ? null : new ReadOnlyMemoryContent(body.Kept),
        };
        await HttpTransformer.Default.TransformRequestAsync(http, request, PeerLink.PeerPrefix, CancellationToken.None);
        request.RequestUri = RequestTarget.Of(PeerLink.PeerPrefix, http.Features.GetRequiredFeature<IHttpRequestFeature>().RawTarget);
        foreach (var name in DroppedByYarp.Where(http.Request.Headers.ContainsKey))
        {
            HeaderCopier.AddTo(request, name, http.Request.Headers[name]);
        }

        _sent = true;
        _ = mirrors.SendAsync(mirror, request, traceId);
    }

    public void Dispose()
    {
        if (!_sent)
        {
            mirror.Leave();
        }
    }
}
