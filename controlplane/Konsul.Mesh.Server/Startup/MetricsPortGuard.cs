using Konsul.Mesh.Api.Http;
using Konsul.Mesh.Contracts.Errors;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;
using Microsoft.AspNetCore.Server.Kestrel.Core;

namespace Konsul.Mesh.Server.Startup;

/// <summary>Keeps the API off the port of --metrics-addr, which is plaintext and open to monitoring systems.</summary>
internal sealed class MetricsPortGuard
{
    private static readonly MetricsPortGuard Marker = new();

    public static void Mark(ListenOptions listen) => listen.Use(next => connection =>
    {
        connection.Features.Set(Marker);
        return next(connection);
    });

    public static Task InvokeAsync(HttpContext http, RequestDelegate next)
    {
        if (http.Features.Get<MetricsPortGuard>() is null
            || RequestTarget.Parse(http.Features.GetRequiredFeature<IHttpRequestFeature>().RawTarget).Path
                is "/metrics" or "/ready" or "/health" or "/health/ready" or "/health/live")
        {
            return next(http);
        }

        http.Response.StatusCode = StatusCodes.Status403Forbidden;
        http.Response.Headers[ApiErrorHeaders.Code] = ApiErrorCode.PermissionDenied;
        return http.Response.WriteAsync("This port serves only metrics and health probes", http.RequestAborted);
    }
}
