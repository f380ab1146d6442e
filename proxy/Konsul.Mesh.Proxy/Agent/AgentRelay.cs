using System.Net.Http.Headers;
using System.Text.Json.Nodes;
using Konsul.Mesh.Hosting.Admin;
using Konsul.Mesh.Proxy.Admin;
using Konsul.Mesh.Proxy.Control;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;
using Microsoft.Extensions.Logging;

namespace Konsul.Mesh.Proxy.Agent;

/// <summary>Passes the workload's requests on to a server and the answer back, streaming both ways; blocking queries wait as long as they like.</summary>
/// <param name="lendsToken">False for a login token: in a pod, a Service can expose loopback ports to the mesh.</param>
internal sealed class AgentRelay(ServerPool servers, bool lendsToken, Func<bool> isConnected, BrowserGuard browsers, ILogger log)
{
    private static readonly HashSet<string> HopByHop = new(StringComparer.OrdinalIgnoreCase)
    {
        "Connection", "Keep-Alive", "Proxy-Connection", "Proxy-Authenticate", "Proxy-Authorization", "TE", "Trailer", "Transfer-Encoding", "Upgrade",
        "Host", "Expect", "HTTP2-Settings",
    };

    public async Task HandleAsync(HttpContext context)
    {
        var rawTarget = context.Features.Get<IHttpRequestFeature>()!.RawTarget;
        var method = context.Request.Method;
        if (rawTarget == "/health" && HttpMethods.IsGet(method))
        {
            await WriteHealthAsync(context);
            return;
        }

        if (browsers.Refusal(context) is { } refusal)
        {
            await WriteAsync(context, StatusCodes.Status403Forbidden, refusal);
            return;
        }

        if (!AgentRoute.TryMatch(method, rawTarget, out var route))
        {
            await WriteAsync(context, StatusCodes.Status404NotFound, "Unknown agent API path.");
            return;
        }

        using var request = new HttpRequestMessage(new HttpMethod(route.Value.Method), (Uri?)null);
        if (await TryFillAsync(context, route.Value, request))
        {
            await RelayAsync(context, request, route.Value.RawTarget);
        }
    }

    private async Task<bool> TryFillAsync(HttpContext context, AgentRoute route, HttpRequestMessage request)
    {
        if (route.IsShortRegistration)
        {
            using var body = new MemoryStream();
            await context.Request.Body.CopyToAsync(body, context.RequestAborted);
            if (ShortRegistration.TryTranslate(body.GetBuffer().AsSpan(0, (int)body.Length), out var translated) is { } reason)
            {
                await WriteAsync(context, StatusCodes.Status400BadRequest, reason);
                return false;
            }

            request.Content = new StringContent(translated!, new MediaTypeHeaderValue("application/json"));
        }
        else if (context.Features.Get<IHttpRequestBodyDetectionFeature>()?.CanHaveBody == true)
        {
            request.Content = new RelayedBody(context.Request.Body, context.Request.ContentLength);
        }

        foreach (var (name, values) in context.Request.Headers)
        {
            var isBodyHeader = name.StartsWith("Content-", StringComparison.OrdinalIgnoreCase);
            if (HopByHop.Contains(name) || (route.IsShortRegistration && isBodyHeader) || name.Equals("Content-Length", StringComparison.OrdinalIgnoreCase))
            {
                continue;
            }

            if (!request.Headers.TryAddWithoutValidation(name, values.ToArray()))
            {
                request.Content?.Headers.TryAddWithoutValidation(name, values.ToArray());
            }
        }

        // A caller with a token of its own, in any of Consul's three places, acts for itself.
        if (!lendsToken || context.Request.Query.ContainsKey("token") || context.Request.Headers.Authorization.Count > 0)
        {
            request.Options.Set(ServerPool.OwnToken, true);
        }

        return true;
    }

    private async Task RelayAsync(HttpContext context, HttpRequestMessage request, string rawTarget)
    {
        try
        {
            using var response = await servers.SendAsync(request, rawTarget, context.RequestAborted);
            context.Response.StatusCode = (int)response.StatusCode;
            Copy(response.Headers, context.Response);
            Copy(response.Content.Headers, context.Response);
            await using var body = await response.Content.ReadAsStreamAsync(context.RequestAborted);
            await body.CopyToAsync(context.Response.Body, context.RequestAborted);
        }
        catch (HttpRequestException e) when (!context.Response.HasStarted)
        {
            log.LogDebug("Request to {Target} failed: {Reason}", rawTarget, e.Message);
            await WriteAsync(context, StatusCodes.Status503ServiceUnavailable, $"No server is reachable: {e.Message}");
        }
        catch (Exception e) when (e is OperationCanceledException or HttpRequestException or IOException)
        {
            // The caller left, or the server broke off in the middle: the half answer must not look whole.
            context.Abort();
        }
    }

    private Task WriteHealthAsync(HttpContext context)
    {
        var connected = isConnected();
        context.Response.StatusCode = connected ? StatusCodes.Status200OK : StatusCodes.Status503ServiceUnavailable;
        return context.Response.WriteAsJsonAsync(new JsonObject
        {
            ["status"] = connected ? "passing" : "critical",
            ["server"] = servers.Preferred,
            ["connected"] = connected,
        }, AdminJson.Default.JsonObject);
    }

    private static void Copy(HttpHeaders from, HttpResponse to)
    {
        foreach (var (name, values) in from.NonValidated)
        {
            if (!HopByHop.Contains(name))
            {
                to.Headers[name] = values.ToArray();
            }
        }
    }

    private static Task WriteAsync(HttpContext context, int status, string text)
    {
        context.Response.StatusCode = status;
        context.Response.ContentType = "text/plain; charset=utf-8";
        return context.Response.WriteAsync(text);
    }
}
