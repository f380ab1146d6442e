using Konsul.Mesh.Telemetry.Families;
using Microsoft.AspNetCore.Http;

namespace Konsul.Mesh.Proxy.Core.Forwarding.Yarp;

/// <summary>The answer to who is not let in: 401 for who may come back with a better token, 403 for who need not.</summary>
internal static class AuthorizationReply
{
    /// <param name="context">Judged.</param>
    /// <param name="reason">What is refused.</param>
    public static Task WriteAsync(RequestContext context, string reason)
    {
        if (context.Tokens?.Refusal is not { } missing)
        {
            return LocalReply.WriteAsync(context, StatusCodes.Status403Forbidden, ResponseFlag.INT, reason);
        }

        context.Http.Response.Headers.WWWAuthenticate = "Bearer";
        return LocalReply.WriteAsync(context, StatusCodes.Status401Unauthorized, ResponseFlag.INT, $"{reason} like this: {missing}");
    }
}
