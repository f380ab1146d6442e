using System.Globalization;
using System.Net;
using Konsul.Mesh.Http.Http1;
using Konsul.Mesh.Http.Messages;
using Konsul.Mesh.Proxy.Core.Clusters.Dialing;
using Konsul.Mesh.Proxy.Core.Forwarding.Pipeline;
using Konsul.Mesh.Proxy.Core.HttpRules;
using Konsul.Mesh.Proxy.Core.Jwt;
using Konsul.Mesh.Telemetry.Families;
using Konsul.Mesh.Transport.Buffers;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;

namespace Konsul.Mesh.Proxy.Core.Forwarding.Yarp;

/// <summary>The request and response transforms that YARP calls.</summary>
internal sealed partial class RequestContext
{
    public override ValueTask TransformRequestAsync(
        HttpContext httpContext, HttpRequestMessage proxyRequest, string destinationPrefix, CancellationToken cancellationToken)
    {
        var fields = HeaderCopier.CopyRequest(RequestHeaders, proxyRequest);
        var options = new SendOptions();
        var external = Cluster is not null && Attempts.Endpoint.Target is { Outside: not null } target ? target : null;
        AddOwnHeaders(fields, external);
        TrailersAndHints.Attach(this, fields, options);
        SetConnectionOptions(proxyRequest, options, isToPeer: Cluster is not null && external is null);
        if (_buffers.IsLimited && Body.Exists && RequestHeaders.ContentLength is null or > BlockPool.SmallBlock
            && proxyRequest.Content is { } content)
        {
            options.Body = new WriteBehindUpload(content, Body, _buffers);
        }

        proxyRequest.SetSendOptions(options);
        if (external is null)
        {
            (options.Fields, options.PathAndQuery) = (fields, _request.RawTarget);
            proxyRequest.RequestUri = RequestTarget.OriginOf(destinationPrefix);
        }
        else
        {
            // SocketsHttpHandler reads only the message.
            proxyRequest.RequestUri = RequestTarget.Of(destinationPrefix, _request.RawTarget);
            foreach (var (name, value) in fields)
            {
                HeaderCopier.AddTo(proxyRequest, name, value);
            }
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

        return ValueTask.CompletedTask;
    }

    public override ValueTask<bool> TransformResponseAsync(
        HttpContext httpContext, HttpResponseMessage? proxyResponse, CancellationToken cancellationToken) =>
        new(proxyResponse is not null && TransformResponse(proxyResponse));

    public override async ValueTask TransformResponseTrailersAsync(
        HttpContext httpContext, HttpResponseMessage proxyResponse, CancellationToken cancellationToken)
    {
        // The forwarder comes here only after it has copied the body.
        EndResponse();
        TrailingGrpcStatus = IsGrpc ? GrpcStatus.OfTrailers(proxyResponse) : null;
        if (HttpProtocol.IsHttp2(Protocol))
        {
            await base.TransformResponseTrailersAsync(httpContext, proxyResponse, cancellationToken);
        }

        var upload = (proxyResponse as ParsedResponse)?.Upload ?? Task.CompletedTask;
        if (!Body.IsReceived || !upload.IsCompleted)
        {
            // The client gets its response now, and may close right after its last byte without canceling the upload.
            _carrier?.BeginRequest(grace: TimeSpan.MaxValue);
            await httpContext.Response.CompleteAsync();

            // YARP waits only for the content. The last chunk follows it, and ending the request first could abort the upstream.
            await upload.WaitAsync(cancellationToken).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    private void AddOwnHeaders(FieldList fields, PeerTarget? external)
    {
        if (HeaderRules.WantsTrailers(RequestHeaders) && !HttpProtocol.IsHttp10(Protocol))
        {
            fields.Add("TE", "trailers");
        }

        if (external is { Outside: { KeepHost: false } outside, Address: DnsEndPoint host })
        {
            // An external server with virtual hosts does not recognize mesh names.
            var isUsual = host.Port == (outside.CaFile.Length > 0 ? 443 : 80);
            fields.Set("Host", isUsual ? host.Host : string.Create(CultureInfo.InvariantCulture, $"{host.Host}:{host.Port}"));
        }
        else if (Cluster is not null && RequestHeaders.Host.Count == 0)
        {
            // HTTP/1.0 needs no Host, but the next hop does.
            fields.Add("Host", Cluster.Model.Config.Identity.Service ?? "");
        }

        Trace?.Inject(new FieldListEditor(fields));
        if (NeedsHttp2Hint)
        {
            Http2Hint.AddTo(new FieldListEditor(fields));
        }

        if (ClientCertificateHeader is not null)
        {
            var editor = new FieldListEditor(fields);
            HeaderRules.Set(editor, HeaderRules.ForwardedClientCertificate, ClientCertificateHeader);
            RequestTokens.Apply(_providers, Tokens, editor);
        }
    }

    /// <summary>Sets what only the HTTP/1.1 pool understands.</summary>
    private void SetConnectionOptions(HttpRequestMessage request, SendOptions options, bool isToPeer)
    {
        if (OriginalTarget is { } original && _request.RawTarget == original.Equivalent)
        {
            options.Target = original.Sent;
        }

        if (Upgrade.IsRequested(this))
        {
            Upgrade.Offer(Http, request, options);
        }

        if (Affinity is not null)
        {
            Http1ConnectionPool.Pin(request, Affinity.Pin);
            options.KeepAlive = isToPeer ? ConnectionAffinity.Exclusive : null;
        }
    }

    /// <returns>Whether YARP is to copy the body.</returns>
    private bool TransformResponse(HttpResponseMessage response)
    {
        ResponseStarted = _time.GetTimestamp();
        var (status, fields) = ((int)response.StatusCode, ParsedResponse.FieldsOf(response));
        if (Cluster is null || Attempts.Endpoint.Target.Outside is not null)
        {
            // The flags decide whether a request is retried, so only a sidecar may set them.
            fields.Remove(HeaderRules.ResponseFlags);
        }

        if (Cluster is not null && !Attempts.Accepts(status, fields, ResponseStarted))
        {
            return false;
        }

        PeerFlag = FlagOf(fields);
        Body.StopBuffering();
        TrailerContent.RemoveLengthIfTrailersFollow(this, response, fields);
        if (HttpProtocol.IsHttp2(Protocol))
        {
            // YARP resets a broken response with CANCEL, which Node.js takes for its end. Kestrel's own reset is INTERNAL_ERROR.
            Http.Features.Set<IHttpResetFeature>(null);
        }

        var headers = Http.Response.Headers;
        HeaderCopier.CopyResponse(fields, status, headers);
        var hasLength = headers.ContentLength is not null || status == StatusCodes.Status205ResetContent;
        RemoveForbiddenContent(response);
        if (response.Content is UpgradedContent tunnel)
        {
            Upgrade.VerifyAccept(Http, response);

            // YARP disposes the response and returns.
            (Tunnel, response.Content) = (tunnel, null);
            return false;
        }

        CloseIfNotReusable();
        if (status == StatusCodes.Status101SwitchingProtocols)
        {
            return true;
        }

        (response.Content, BytesRelayed) = (new CountingContent(this, response.Content), 0);
        if (!hasLength)
        {
            WrapStreamedBody(response, fields);
        }

        OnResponseHeaders?.Invoke();
        if (_buffers.IsLimited && headers.ContentLength is null or > BlockPool.SmallBlock)
        {
            response.Content = new WriteBehindContent(response.Content, Http.Response, _buffers);
        }

        return true;
    }

    /// <summary>A flag that only a newer peer knows counts as none.</summary>
    private static ResponseFlag FlagOf(FieldList response) =>
        response.ValueOf(HeaderRules.ResponseFlags) is { } name && Enum.TryParse(name, out ResponseFlag flag) && Enum.GetName(flag) == name
            ? flag
            : ResponseFlag.None;

    private void WrapStreamedBody(HttpResponseMessage response, FieldList fields)
    {
        var hasBody = !GrpcStatus.IsTrailersOnly(fields);
        if (hasBody && GrpcResponseContent.AppliesTo(this, response))
        {
            response.Content = new GrpcResponseContent(this, response, response.Content);
        }

        if (TrailerContent.AppliesTo(this, response, fields))
        {
            response.Content = new TrailerContent(response, response.Content);
            Http.Response.Headers.TransferEncoding = "chunked";
        }

        if (hasBody)
        {
            response.Content = new HeaderFlushingContent(response.Content, Http.Response);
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
        var isEarly = !Body.IsReceived && Connection.IsLink && Affinity is null && !IsGrpc;
        if ((_drain.ClosesConnections || isEarly) && HttpProtocol.IsHttp11(Protocol))
        {
            Http.Response.Headers.Connection = "close";
        }
    }
}
