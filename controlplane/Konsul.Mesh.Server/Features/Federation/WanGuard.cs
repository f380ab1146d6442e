using Konsul.Mesh.Contracts.Errors;
using Konsul.Mesh.Server.Features.Ca;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;
using Microsoft.AspNetCore.Server.Kestrel.Core;

namespace Konsul.Mesh.Server.Features.Federation;

/// <summary>
/// Guards the port of --wan-addr, which anyone who reaches a mesh gateway reaches too. It serves servers of the mesh, the two routes
/// that the join token authenticates, and the two that a peering's secrets do.
/// </summary>
internal sealed class WanGuard
{
    private const string PeerStream = "/konsul.mesh.peering.v1.PeerStream/";

    private static readonly WanGuard Marker = new();

    public static void Mark(ListenOptions listen) => listen.Use(next => connection =>
    {
        connection.Features.Set(Marker);
        return next(connection);
    });

    public static Task InvokeAsync(HttpContext http, RequestDelegate next, ServerCertificate certificate)
    {
        if (http.Features.Get<WanGuard>() is null
            || http.Features.GetRequiredFeature<IHttpRequestFeature>().RawTarget is PrimaryCaClient.Path or StatusClient.Path
                or $"{PeerStream}Establish" or $"{PeerStream}Exchange"
            || certificate.ServerOf(http.Connection.ClientCertificate) is not null)
        {
            return next(http);
        }

        http.Response.StatusCode = StatusCodes.Status403Forbidden;
        http.Response.Headers[ApiErrorHeaders.Code] = ApiErrorCode.PermissionDenied;
        return http.Response.WriteAsync("Only mesh servers may use this port", http.RequestAborted);
    }
}
