using System.Text;
using Konsul.Mesh.Proxy.Core.HttpRules;
using Konsul.Mesh.Telemetry.Families;
using Microsoft.AspNetCore.Http;

namespace Konsul.Mesh.Proxy.Core.Forwarding.Yarp;

/// <summary>
/// Writes a response that the proxy generates itself: a one-line reason and the response flag. gRPC clients get a trailers-only response.
/// </summary>
internal static class LocalReply
{
    public static Task WriteAsync(RequestContext context, int status, ResponseFlag flag, string reason, string? grpcStatus = null)
    {
        var response = context.Http.Response;
        context.Flag = context.Flag == ResponseFlag.None ? flag : context.Flag;
        if (response.HasStarted)
        {
            return Task.CompletedTask;
        }

        response.Headers[HeaderRules.ResponseFlags] = context.Flag.ToString();
        if (context.IsGrpc)
        {
            response.StatusCode = StatusCodes.Status200OK;
            response.ContentType = "application/grpc";
            response.Headers[GrpcStatus.Header] = grpcStatus ?? GrpcStatus.OfHttpStatus(status);
            response.Headers[GrpcStatus.MessageHeader] = $"{reason} ({context.Flag})";
            return Task.CompletedTask;
        }

        var body = Encoding.UTF8.GetBytes($"{reason} ({context.Flag})\n");
        response.StatusCode = status;
        response.ContentType = "text/plain; charset=utf-8";
        response.ContentLength = body.Length;
        return HttpMethods.IsHead(context.Http.Request.Method) ? Task.CompletedTask : response.Body.WriteAsync(body, 0, body.Length);
    }
}
