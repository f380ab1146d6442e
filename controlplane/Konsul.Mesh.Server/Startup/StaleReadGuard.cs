using Konsul.Mesh.Api.Errors;
using Konsul.Mesh.Contracts.Errors;
using Konsul.Mesh.Server.Features.Ca;
using Microsoft.AspNetCore.Http;

namespace Konsul.Mesh.Server.Startup;

/// <summary>
/// Limits the gRPC and WAN ports to stale reads while the certificate is provisional. The saved state may be of any age, so it must not
/// authorize a certificate, configure a proxy or replicate to another datacenter.
/// </summary>
internal static class StaleReadGuard
{
    public static Task InvokeAsync(HttpContext http, RequestDelegate next, ServerCertificate certificate, int? httpsPort)
    {
        var request = http.Request;
        if (!certificate.IsProvisional || !request.IsHttps
            || (http.GetEndpoint() is null && (http.Connection.LocalPort == httpsPort || IsStaleRead(request, certificate))))
        {
            return next(http);
        }

        http.Response.StatusCode = StatusCodes.Status503ServiceUnavailable;
        http.Response.Headers[ApiErrorHeaders.Code] = ApiErrorCode.NoLeader;
        return http.Response.WriteAsync(ApiException.NoLeaderText, http.RequestAborted);
    }

    private static bool IsStaleRead(HttpRequest request, ServerCertificate certificate) => HttpMethods.IsGet(request.Method)
        && (request.Query.ContainsKey("stale") || request.Path == "/v1/status/leader")
        && certificate.ServerOf(request.HttpContext.Connection.ClientCertificate) is null;
}
