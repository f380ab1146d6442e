using System.Globalization;
using System.Net;
using Konsul.Mesh.Http.Http1;
using Konsul.Mesh.Http.Messages;
using Konsul.Mesh.Proxy.Core.HttpRules;
using Konsul.Mesh.Proxy.Core.Jwt;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;

namespace Konsul.Mesh.Proxy.Core.Forwarding.Yarp;

/// <summary>The request and response transforms that YARP calls.</summary>
internal sealed partial class RequestContext
{
    public override async ValueTask TransformRequestAsync(
        HttpContext httpContext, HttpRequestMessage proxyRequest, string destinationPrefix, CancellationToken cancellationToken)
    {
        await base.TransformRequestAsync(httpContext, proxyRequest, destinationPrefix, cancellationToken).ConfigureAwait(false);
        proxyRequest.RequestUri = RequestTarget.Of(destinationPrefix, httpContext);
        EndToEndHeaders.Copy(httpContext.Request, proxyRequest);
        SetConnectionOptions(proxyRequest);
        if (httpContext.Request.Protocol == "HTTP/1.1" && HeaderRules.WantsTrailers(httpContext.Request.Headers))
        {
            // The forwarder says it for HTTP/2 clients only, since it has no trailers for the others.
            proxyRequest.Headers.TryAddWithoutValidation("TE", "trailers");
        }

        if (Cluster is not null && Attempts.Endpoint.Target is { Outside: { KeepHost: false } outside, Address: DnsEndPoint host })
        {
            // Who answers for many names outside does not know those of the mesh.
            var isUsual = host.Port == (outside.CaFile.Length > 0 ? 443 : 80);
            proxyRequest.Headers.Host = isUsual ? host.Host : string.Create(CultureInfo.InvariantCulture, $"{host.Host}:{host.Port}");
        }

        if (Cluster is not null && httpContext.Request.Headers.Host.Count == 0)
        {
            // HTTP/1.0 needs no Host, but the next hop does.
            proxyRequest.Headers.TryAddWithoutValidation("Host", Cluster.Model.Config.Identity.Service);
        }

        if (NeedsHttp2Hint)
        {
            Http2Hint.AddTo(proxyRequest);
        }

        if (Resumed is { } resumed)
        {
            Resumed = null;
            resumed.Exchange?.Resume(proxyRequest, resumed);
            if (resumed.Body is { ContentLength: { } length } sent)
            {
                proxyRequest.Content!.Headers.ContentLength = length - sent.Count;
            }
        }

        if (TrailersAndHints.IsNeeded(httpContext))
        {
            TrailersAndHints.Attach(httpContext, proxyRequest);
        }

        if (ClientCertificateHeader is not null)
        {
            var headers = new HttpHeadersEditor(proxyRequest.Headers);
            HeaderRules.Set(headers, HeaderRules.ForwardedClientCertificate, ClientCertificateHeader);
            RequestTokens.Apply(_providers, Tokens, headers);
        }
    }

    public override async ValueTask<bool> TransformResponseAsync(
        HttpContext httpContext, HttpResponseMessage? proxyResponse, CancellationToken cancellationToken)
    {
        if (proxyResponse is null)
        {
            return await base.TransformResponseAsync(httpContext, proxyResponse, cancellationToken).ConfigureAwait(false);
        }

        ResponseStarted = _time.GetTimestamp();
        if (Cluster is not null && Attempts.Endpoint.Target.Outside is not null)
        {
            // What a sidecar says of a request decides whether it is sent again; nobody else may say it.
            proxyResponse.Headers.Remove(HeaderRules.ResponseFlags);
        }

        if (Cluster is not null && !Attempts.Accepts(proxyResponse, ResponseStarted))
        {
            return false;
        }

        Body.StopBuffering();
        TrailerContent.RemoveLengthIfTrailersFollow(httpContext, proxyResponse);

        // YARP resets a broken response with CANCEL, which Node.js takes for its end. Without the feature, Kestrel sends INTERNAL_ERROR.
        httpContext.Features.Set<IHttpResetFeature>(null);
        var goesOn = await base.TransformResponseAsync(httpContext, proxyResponse, cancellationToken).ConfigureAwait(false);
        if (Cluster is null)
        {
            // What a sidecar says of a request decides whether it is sent again; an app must not say it.
            httpContext.Response.Headers.Remove(HeaderRules.ResponseFlags);
        }

        EndToEndHeaders.Copy(proxyResponse, httpContext.Response);
        RemoveForbiddenContent(proxyResponse);
        if (proxyResponse.Content is UpgradedContent tunnel)
        {
            Upgrade.VerifyAccept(httpContext, proxyResponse);

            // YARP disposes the response and returns.
            (Tunnel, proxyResponse.Content) = (tunnel, null);
            return false;
        }

        CloseIfNotReusable();

        if (GrpcResponseContent.Suits(this, proxyResponse))
        {
            proxyResponse.Content = new GrpcResponseContent(this, proxyResponse, proxyResponse.Content);
        }

        if (TrailerContent.Suits(httpContext, proxyResponse))
        {
            proxyResponse.Content = new TrailerContent(proxyResponse, proxyResponse.Content);
            httpContext.Response.Headers.TransferEncoding = "chunked";
        }

        if (HeaderFlushingContent.Suits(proxyResponse))
        {
            proxyResponse.Content = new HeaderFlushingContent(proxyResponse.Content, httpContext.Response);
        }

        return goesOn;
    }

    public override async ValueTask TransformResponseTrailersAsync(
        HttpContext httpContext, HttpResponseMessage proxyResponse, CancellationToken cancellationToken)
    {
        // The forwarder comes here only after it has copied the body.
        EndResponse();
        TrailingGrpcStatus = HeaderRules.IsGrpc(httpContext.Request) ? GrpcStatus.OfTrailers(proxyResponse) : null;
        await base.TransformResponseTrailersAsync(httpContext, proxyResponse, cancellationToken).ConfigureAwait(false);
        if (!Body.IsReceived)
        {
            // The client gets its response now, and may close right after its last byte without canceling the upload.
            _carrier?.BeginRequest(grace: TimeSpan.MaxValue);
            await httpContext.Response.CompleteAsync().ConfigureAwait(false);
        }
    }

    /// <summary>Sets what only the HTTP/1.1 pool understands.</summary>
    private void SetConnectionOptions(HttpRequestMessage request)
    {
        if (OriginalTarget is { } original && Http.Features.GetRequiredFeature<IHttpRequestFeature>().RawTarget == original.Equivalent)
        {
            request.SetTarget(original.Sent);
        }

        if (Upgrade.IsAskedFor(Http))
        {
            Upgrade.Offer(Http, request);
        }

        if (Affinity is not null)
        {
            Http1ConnectionPool.Pin(request, Affinity.Pin);
            if (Cluster is not null && Attempts.Endpoint.Target.Outside is null)
            {
                request.SetKeepAlive(ConnectionAffinity.Exclusive);
            }
        }
    }

    /// <summary>Kestrel turns a 101, 204 or 205 with a Content-Length or a body into a 500.</summary>
    private void RemoveForbiddenContent(HttpResponseMessage response)
    {
        if (response.StatusCode is HttpStatusCode.SwitchingProtocols or HttpStatusCode.NoContent or HttpStatusCode.ResetContent)
        {
            Http.Response.ContentLength = null;
        }

        if (response.StatusCode == HttpStatusCode.ResetContent)
        {
            response.Content.Dispose();
            response.Content = null;
        }
    }

    /// <summary>While an upload outlasts its response, another client's request on the same kmux stream would wait behind it.</summary>
    private void CloseIfNotReusable()
    {
        var isEarly = !Body.IsReceived && Connection.IsLink && Affinity is null && !HeaderRules.IsGrpc(Http.Request);
        if ((_drain.IsDraining || isEarly) && HttpProtocol.IsHttp11(Http.Request.Protocol))
        {
            Http.Response.Headers.Connection = "close";
        }
    }
}
