using System.Net;
using Konsul.Mesh.Http.Http1;
using Konsul.Mesh.Http.Messages;
using Konsul.Mesh.Proxy.Core.Forwarding.Pipeline;
using Konsul.Mesh.Proxy.Core.HttpRules;
using Konsul.Mesh.Proxy.Core.Resilience;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;
using Yarp.ReverseProxy.Forwarder;

namespace Konsul.Mesh.Proxy.Core.Forwarding.Yarp;

/// <summary>The request and response transforms that YARP calls.</summary>
internal sealed class RequestTransformer(RequestContext context) : HttpTransformer
{
    public override ValueTask TransformRequestAsync(
        HttpContext httpContext, HttpRequestMessage proxyRequest, string destinationPrefix, CancellationToken cancellationToken)
    {
        var fields = HeaderCopier.CopyRequest(context.RequestHeaders, proxyRequest);
        var options = new SendOptions();
        AddOwnHeaders(fields);
        TrailersAndHints.Attach(context, fields, options);
        var isToPeer = context.Cluster is not null && context.Attempts.Endpoint.Target.Outside is null;
        SetConnectionOptions(proxyRequest, options, isToPeer);
        options.Fields = fields;
        options.PathAndQuery = context.RawTarget;
        proxyRequest.SetSendOptions(options);
        proxyRequest.RequestUri = RequestTarget.OriginOf(destinationPrefix);
        return ValueTask.CompletedTask;
    }

    public override ValueTask<bool> TransformResponseAsync(
        HttpContext httpContext, HttpResponseMessage? proxyResponse, CancellationToken cancellationToken) =>
        new(proxyResponse is not null && TransformResponse(proxyResponse));

    public override ValueTask TransformResponseTrailersAsync(
        HttpContext httpContext, HttpResponseMessage proxyResponse, CancellationToken cancellationToken)
    {
        // The forwarder comes here only after it has copied the body.
        context.Carrier?.IsUnframed = false;
        context.EndResponse();
        context.TrailingGrpcStatus = context.IsGrpc ? GrpcStatus.OfTrailers(proxyResponse) : null;
        return context.Body.Exists || HttpProtocol.IsHttp2(context.Protocol)
            ? FinishAsync(httpContext, proxyResponse, cancellationToken)
            : default;
    }

    /// <summary>Copies the trailers, and waits for an upload that outlasts its response.</summary>
    private async ValueTask FinishAsync(HttpContext httpContext, HttpResponseMessage proxyResponse, CancellationToken cancellationToken)
    {
        if (HttpProtocol.IsHttp2(context.Protocol))
        {
            await base.TransformResponseTrailersAsync(httpContext, proxyResponse, cancellationToken);
        }

        var upload = (proxyResponse as ParsedResponse)?.Upload ?? Task.CompletedTask;
        if (!context.Body.IsReceived || !upload.IsCompleted)
        {
            // The client gets its response now, and may close right after its last byte without canceling the upload.
            context.Carrier?.BeginRequest(grace: TimeSpan.MaxValue);
            await httpContext.Response.CompleteAsync();

            // YARP waits only for the content. The last chunk follows it, and ending the request first could abort the upstream.
            await upload.WaitAsync(cancellationToken).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    private void AddOwnHeaders(FieldList fields)
    {
        if (HeaderRules.WantsTrailers(context.RequestHeaders) && !HttpProtocol.IsHttp10(context.Protocol))
        {
            fields.Add("TE", "trailers");
        }

        if (context.Cluster is not null && context.RequestHeaders.Host.Count == 0)
        {
            // HTTP/1.0 needs no Host, but the next hop does.
            fields.Add("Host", context.Cluster.Model.Config.Identity.Service ?? "");
        }

        context.AddOwnHeaders(new FieldListEditor(fields));
    }

    /// <summary>Sets what only the HTTP/1.1 pool understands.</summary>
    private void SetConnectionOptions(HttpRequestMessage request, SendOptions options, bool isToPeer)
    {
        if (context.OriginalTarget is { } original && context.RawTarget == original.Equivalent)
        {
            options.Target = original.Sent;
        }

        if (context.IsUpgrade)
        {
            Upgrade.Offer(context.Http, request, options);
        }

        if (context.Affinity is not null)
        {
            Http1ConnectionPool.Pin(request, context.Affinity.Pin);
            options.KeepAlive = isToPeer ? ConnectionAffinity.Exclusive : null;
        }
    }

    /// <returns>Whether YARP is to copy the body.</returns>
    private bool TransformResponse(HttpResponseMessage response)
    {
        context.HasResponse = true;
        var (status, fields) = ((int)response.StatusCode, ParsedResponse.FieldsOf(response));
        HeaderRules.RemoveNamedByConnection(fields);
        if (context.Cluster is null || context.Attempts.Endpoint.Target.Outside is not null)
        {
            // The flags decide whether a request is retried, so only a sidecar may set them.
            fields.Remove(HeaderRules.ResponseFlags);
        }

        var statesLength = fields.Contains("Content-Length");
        if (!context.AcceptResponse(status, fields.ValueOf(HeaderRules.ResponseFlags), RetryRules.GrpcStatusOf(fields), statesLength))
        {
            return false;
        }

        context.Body.StopBuffering();
        TrailerContent.RemoveLengthIfTrailersFollow(context, response, fields);
        if (HttpProtocol.IsHttp2(context.Protocol))
        {
            // YARP resets a broken response with CANCEL, which Node.js takes for its end. Kestrel's own reset is INTERNAL_ERROR.
            context.Http.Features.Set<IHttpResetFeature>(null);
        }

        var headers = context.Http.Response.Headers;
        HeaderCopier.CopyResponse(fields, status, headers);
        var hasLength = headers.ContentLength is not null || status == StatusCodes.Status205ResetContent;
        RemoveForbiddenContent(response);
        if (response.Content is UpgradedContent upgraded)
        {
            Upgrade.VerifyAccept(context.Http, response);

            // YARP disposes the response and returns.
            (context.Upgraded, response.Content) = (upgraded, null);
            return false;
        }

        CloseIfNotReusable();
        if (status == StatusCodes.Status101SwitchingProtocols)
        {
            return true;
        }

        (response.Content, context.BytesRelayed) = (new CountingContent(context, response.Content), 0);
        if (!hasLength)
        {
            context.Carrier?.IsUnframed = HttpProtocol.IsHttp10(context.Protocol);
            WrapStreamedBody(response, fields);
        }

        // Before the cache, which then stores each variant ready to send.
        context.Compressed = GzipContent.For(context, response.Content);
        response.Content = context.Compressed ?? response.Content;
        response.Content = context.OnResponse?.Invoke(response.Content) ?? response.Content;
        return true;
    }

    private void WrapStreamedBody(HttpResponseMessage response, FieldList fields)
    {
        var hasBody = !GrpcStatus.IsTrailersOnly(fields);
        if (hasBody && GrpcResponseContent.AppliesTo(context, response))
        {
            response.Content = new GrpcResponseContent(context, response, response.Content);
        }

        if (TrailerContent.AppliesTo(context, response, fields))
        {
            response.Content = new TrailerContent(response, response.Content);
            context.Http.Response.Headers.TransferEncoding = "chunked";
        }

        if (hasBody)
        {
            response.Content = new HeaderFlushingContent(response.Content, context.Http.Response);
        }
    }

    /// <summary>Kestrel turns a 101, 204 or 205 with a Content-Length or a body into a 500.</summary>
    private void RemoveForbiddenContent(HttpResponseMessage response)
    {
        if (response.StatusCode is HttpStatusCode.SwitchingProtocols or HttpStatusCode.NoContent or HttpStatusCode.ResetContent)
        {
            context.Http.Response.ContentLength = null;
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
        var isEarly = !context.Body.IsReceived && context.Connection.IsLink && context.Affinity is null && !context.IsGrpc;
        var isLeaving = context.Services.Drain.ClosesConnections || context.Connection.IsLeaving;
        if ((isLeaving || isEarly) && HttpProtocol.IsHttp11(context.Protocol))
        {
            context.Http.Response.Headers.Connection = "close";
        }
    }
}
