using System.Text;
using System.Text.Json.Nodes;
using Konsul.Mesh.Contracts.Errors;
using Konsul.Mesh.Hosting.Admin;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;

namespace Konsul.Mesh.Proxy.Control.AgentApi;

/// <summary>The first step of the agent API of sidecars and node agents: <c>/health</c>, the browser guard and the short routes.</summary>
/// <param name="next">Gets the request, rewritten to a <c>/v1</c> route.</param>
internal sealed class AgentFrontend(ServerPool servers, Func<bool> isConnected, BrowserGuard browsers, RequestDelegate next)
{
    /// <summary>True on a node agent, which has no certificate and therefore offers every route of the servers, the UI included.</summary>
    public bool OffersAllRoutes { get; init; }

    public async Task HandleAsync(HttpContext context)
    {
        var request = context.Features.GetRequiredFeature<IHttpRequestFeature>();
        if (request.RawTarget == "/health" && HttpMethods.IsGet(request.Method))
        {
            await WriteHealthAsync(context);
        }
        else if (!OffersAllRoutes && LocalCallers.IsForwarded(context.Connection.RemoteIpAddress))
        {
            await RefuseAsync(
                context, StatusCodes.Status403Forbidden, ApiErrorCode.PermissionDenied, "The agent API is not served through the mesh.");
        }
        else if ((!OffersAllRoutes || browsers.IsCrossSite(context)) && browsers.Refusal(context) is { } refusal)
        {
            await RefuseAsync(context, StatusCodes.Status403Forbidden, ApiErrorCode.PermissionDenied, refusal);
        }
        else if (AgentRoute.TryMatch(request.Method, request.RawTarget, out var route))
        {
            (request.Method, request.RawTarget) = (route.Value.Method, route.Value.RawTarget);
            await (route.Value.IsShortRegistration ? RegisterAsync(context) : next(context));
        }
        else if (OffersAllRoutes && request.RawTarget.StartsWith('/'))
        {
            await next(context);
        }
        else
        {
            await RefuseAsync(context, StatusCodes.Status404NotFound, ApiErrorCode.UnknownRoute, "Unknown agent API path.");
        }
    }

    private static Task RefuseAsync(HttpContext context, int status, string code, string text)
    {
        context.Response.Headers[ApiErrorHeaders.Code] = code;
        return PlainResponse.WriteAsync(context, status, text);
    }

    private async Task RegisterAsync(HttpContext context)
    {
        using var body = new MemoryStream();
        await context.Request.Body.CopyToAsync(body, context.RequestAborted);
        if (ShortRegistration.TryTranslate(body.GetBuffer().AsSpan(0, (int)body.Length), out var translated) is { } reason)
        {
            await RefuseAsync(context, StatusCodes.Status400BadRequest, ApiErrorCode.BadRequest, reason);
            return;
        }

        context.Request.Body = new MemoryStream(Encoding.UTF8.GetBytes(translated!));
        (context.Request.ContentLength, context.Request.ContentType) = (context.Request.Body.Length, "application/json");
        await next(context);
    }

    private Task WriteHealthAsync(HttpContext context)
    {
        var connected = isConnected();
        context.Response.StatusCode = connected ? StatusCodes.Status200OK : StatusCodes.Status503ServiceUnavailable;
        var health = new JsonObject
        {
            ["status"] = connected ? "passing" : "critical",
            ["server"] = servers.Preferred,
            ["connected"] = connected,
        };
        context.Response.ContentType = "application/json; charset=utf-8";
        return context.Response.WriteAsync(health.ToJsonString());
    }
}
