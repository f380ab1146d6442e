using System.Buffers;
using System.Runtime.CompilerServices;
using Konsul.Mesh.Http.Http1;
using Konsul.Mesh.Http.Messages;
using Konsul.Mesh.Proxy.Core.Configuration;
using Konsul.Mesh.Proxy.Core.HttpRules;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;
using Microsoft.Extensions.Primitives;
using Microsoft.Net.Http.Headers;

namespace Konsul.Mesh.Proxy.Core.Forwarding.Yarp;

/// <summary>
/// <see cref="Lane.Direct"/>: writes an idempotent request without a body from Kestrel's headers straight to a pooled connection, bypassing
/// YARP. If the response is not short and complete, YARP resumes the same exchange.
/// </summary>
internal static class DirectForwarder
{
    /// <summary>Whether nothing about the request needs the forwarder.</summary>
    public static bool CanForward(RequestContext context, ProxyEngineOptions options)
    {
        var request = context.Http.Request;
        var headers = request.Headers;
        return options.FastestLane >= Lane.Direct && context.StartedExchange is null
            && IsRepeatable(request.Method) && headers.Host.Count == 1 && headers.ContentLength is null && headers.ContentType.Count == 0
            && headers.TE.Count == 0 && headers.Trailer.Count == 0 && headers.Expect.Count == 0
            && context.Http.Features.Get<IHttpRequestBodyDetectionFeature>() is { CanHaveBody: false }
            && context is { VerifiesTokens: false, Affinity: null, OriginalTarget: null } && !TrailersAndHints.IsNeeded(context.Http);
    }

    /// <returns>True when the request is answered; false when the forwarder is to go on with it.</returns>
    [AsyncMethodBuilder(typeof(PoolingAsyncValueTaskMethodBuilder<>))]
    public static async ValueTask<bool> TryForwardAsync(RequestContext context, Http1ConnectionPool connections, CancellationToken limit)
    {
        if (!TryWriteHead(context.Http, context.ClientCertificateHeader, out var head, out var count))
        {
            return false;
        }

        if (connections.TryBegin(onlyOnce: false, context.Http.RequestAborted) is not { } exchange)
        {
            ArrayPool<byte>.Shared.Return(head);
            return false;
        }

        try
        {
            await exchange.BeginAsync(head.AsMemory(0, count), onlyOnce: false, limit).ConfigureAwait(false);
            exchange.RequestEnded(whole: true);
            ArrayPool<byte>.Shared.Return(head);
            await exchange.HeadAsync().ConfigureAwait(false);
            exchange.Connection.WaitingSince = 0;
            if (TryWriteResponse(context, exchange))
            {
                context.Lane = Lane.Direct;
                return true;
            }
        }
        catch (Exception e)
        {
            exchange.Connection.WaitingSince = 0;
            exchange.Failure = e;
            context.Clear();
        }

        context.StartedExchange = exchange;
        return false;
    }

    private static bool IsRepeatable(string method) => method is "GET" or "HEAD" or "OPTIONS" or "DELETE";

    /// <summary>Serializes a request without a body into a buffer from the shared array pool.</summary>
    /// <returns>False when the request cannot be written verbatim.</returns>
    private static bool TryWriteHead(HttpContext http, string? clientCertificate, out byte[] buffer, out int count)
    {
        var target = http.Features.GetRequiredFeature<IHttpRequestFeature>().RawTarget;
        var head = RequestHead.Begin(http.Request.Method, target);
        var isValid = HttpSyntax.IsValidTarget(target);
        foreach (var (name, values) in http.Request.Headers)
        {
            if (name[0] != ':' && !HeaderRules.IsHopByHop(name) && !HeaderRules.IsLike(name, HeaderRules.ForwardedClientCertificate))
            {
                isValid &= head.TryWriteFields(name, values);
            }
        }

        if (clientCertificate is not null)
        {
            head.WriteField(HeaderRules.ForwardedClientCertificate, clientCertificate);
        }

        buffer = head.End(out count);
        if (!isValid)
        {
            ArrayPool<byte>.Shared.Return(buffer);
        }

        return isValid;
    }

    /// <summary>Writes the response if it has been received completely.</summary>
    private static bool TryWriteResponse(RequestContext context, Http1Exchange exchange)
    {
        var http = context.Http;
        var head = exchange.Connection.Head;
        if (head.Status is StatusCodes.Status205ResetContent or StatusCodes.Status426UpgradeRequired
            || !exchange.TryTakeWhole(HttpMethods.IsHead(http.Request.Method), out var body) || !context.TryBeginResponse(head))
        {
            return false;
        }

        http.Response.StatusCode = head.Status;
        if (head.Reason is { } reason)
        {
            http.Features.GetRequiredFeature<IHttpResponseFeature>().ReasonPhrase = reason;
        }

        var headers = http.Response.Headers;

        // What a route says of transport security is not said again by the app.
        var isSecured = headers.StrictTransportSecurity.Count > 0;
        for (var i = 0; i < head.Fields.Count; i++)
        {
            var (name, value) = head.Fields[i];
            if (!HeaderRules.IsHopByHop(name) && !name.Equals(HeaderRules.ResponseFlags, StringComparison.OrdinalIgnoreCase)
                && !(isSecured && name.Equals(HeaderNames.StrictTransportSecurity, StringComparison.OrdinalIgnoreCase)))
            {
                headers[name] = StringValues.Concat(headers[name], value);
            }
        }

        if (head.Status == StatusCodes.Status204NoContent)
        {
            headers.ContentLength = null;
        }

        if (!body.IsEmpty)
        {
            // Not flushed: head, body and end leave together.
            http.Response.BodyWriter.Write(body);
        }

        exchange.EndWhole(body.Length, head.KeepsAlive);
        context.EndResponse();
        return true;
    }
}
