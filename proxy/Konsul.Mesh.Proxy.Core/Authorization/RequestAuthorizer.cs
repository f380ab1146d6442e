using Konsul.Mesh.Model.Authorization;
using Konsul.Mesh.Model.Text;
using Konsul.Mesh.Proxy.Core.Jwt;
using Konsul.Mesh.Proxy.Core.Requests;
using Konsul.Mesh.Telemetry.Families;
using Microsoft.AspNetCore.Http;

namespace Konsul.Mesh.Proxy.Core.Authorization;

/// <summary>Evaluates the L7 permissions of an intention for one request.</summary>
internal static class RequestAuthorizer
{
    /// <param name="tokens">Null treats the request as having no JWT.</param>
    public static bool Allows(RequestPermissions permissions, IRequestView request, RequestTokens? tokens)
    {
        return permissions.Allow(new PermissionRequest(MethodOf(request), PathReadings.Decoded(request.Path))
        {
            Scheme = request.Scheme,
            Query = request.Target.Query.ToString(),
            Tokens = tokens is null ? static _ => default : tokens.Of,
            LoadHeaders = judged =>
            {
                foreach (var (name, values) in request.Headers)
                {
                    foreach (var value in values)
                    {
                        judged.AddHeader(name, value ?? "");
                    }
                }
            },
        });
    }

    /// <summary>The method that permissions see: a WebSocket over HTTP/2 reaches the app as GET.</summary>
    public static string MethodOf(IRequestView request) => HttpMethods.IsConnect(request.Method) ? HttpMethods.Get : request.Method;

    /// <summary>Counts an authorization decision for a connection or request.</summary>
    public static void Count(AuthorizationMetrics metrics, ConnectionState connection, IntentionDecision decision, bool isAllowed)
    {
        var (source, destination) = (connection.Traffic!.Source, connection.Service);
        (isAllowed ? metrics.Allowed(decision.IntentionId, source, destination) : metrics.Denied(decision.IntentionId, source, destination))
            .Inc();
    }
}
