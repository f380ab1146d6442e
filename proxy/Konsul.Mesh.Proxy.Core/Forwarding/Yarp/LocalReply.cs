using System.Globalization;
using System.Text;
using Konsul.Mesh.Proxy.Core.HttpRules;
using Konsul.Mesh.Telemetry.Families;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;

namespace Konsul.Mesh.Proxy.Core.Forwarding.Yarp;

/// <summary>
/// Writes a response that the proxy generates itself: a one-line reason and the response flag. gRPC clients get a trailers-only response.
/// </summary>
internal static class LocalReply
{
    private const int GrpcPermissionDenied = 7;
    private const int GrpcDeadlineExceeded = 4;
    private const int GrpcResourceExhausted = 8;
    private const int GrpcUnimplemented = 12;
    private const int GrpcInternal = 13;
    private const int GrpcUnavailable = 14;
    private const int GrpcUnknown = 2;
    private const int GrpcUnauthenticated = 16;

    public static Task WriteAsync(RequestContext context, int status, ResponseFlag flag, string reason)
    {
        var response = context.Http.Response;
        context.Flag = context.Flag == ResponseFlag.None ? flag : context.Flag;
        if (response.HasStarted)
        {
            return Task.CompletedTask;
        }

        response.Headers[HeaderRules.ResponseFlags] = context.Flag.ToString();
        if (HeaderRules.IsGrpc(context.Http.Request))
        {
            response.StatusCode = StatusCodes.Status200OK;
            response.ContentType = "application/grpc";
            response.Headers["grpc-status"] = GrpcCode(status).ToString(CultureInfo.InvariantCulture);
            response.Headers["grpc-message"] = $"{reason} ({context.Flag})";
            return Task.CompletedTask;
        }

        var body = Encoding.UTF8.GetBytes($"{reason} ({context.Flag})\n");
        response.StatusCode = status;
        response.ContentType = "text/plain; charset=utf-8";
        response.ContentLength = body.Length;
        return HttpMethods.IsHead(context.Http.Request.Method) ? Task.CompletedTask : response.Body.WriteAsync(body, 0, body.Length);
    }

    /// <summary>The gRPC status of a finished answer: a trailer, or a header where there was no body.</summary>
    public static int GrpcStatus(HttpContext http)
    {
        var trailers = http.Features.Get<IHttpResponseTrailersFeature>()?.Trailers;
        var text = trailers is not null && trailers.TryGetValue("grpc-status", out var trailer)
            ? trailer.ToString()
            : http.Response.Headers["grpc-status"].ToString();
        return int.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out var code) ? code : GrpcUnknown;
    }

    private static int GrpcCode(int status) => status switch
    {
        StatusCodes.Status400BadRequest => GrpcInternal,
        StatusCodes.Status401Unauthorized => GrpcUnauthenticated,
        StatusCodes.Status403Forbidden => GrpcPermissionDenied,
        StatusCodes.Status429TooManyRequests => GrpcResourceExhausted,
        StatusCodes.Status504GatewayTimeout => GrpcDeadlineExceeded,
        StatusCodes.Status404NotFound => GrpcUnimplemented,
        _ => GrpcUnavailable,
    };
}
