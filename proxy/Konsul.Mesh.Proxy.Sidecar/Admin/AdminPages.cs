using System.Text.Json.Nodes;
using Konsul.Mesh.Hosting.Admin;
using Konsul.Mesh.Model.Identity;
using Konsul.Mesh.Model.Snapshots;
using Konsul.Mesh.Proxy.Core;
using Konsul.Mesh.Proxy.Sidecar.Gateways;
using Konsul.Mesh.Wire.Streaming;
using Microsoft.AspNetCore.Http;

namespace Konsul.Mesh.Proxy.Sidecar.Admin;

/// <summary>The pages that only a proxy has.</summary>
internal static class AdminPages
{
    public static void Map(
        AdminEndpoint admin, ProxyEngine engine, Func<DiscoveryState> discovery, IIdentitySource identity,
        ExternalServiceIdentities outside, TimeProvider time)
    {
        admin.MapGet("/config_dump", context =>
            context.Response.WriteAsJsonAsync(ConfigDump.Create(engine.Current, discovery()), AdminJson.Pages.ConfigDumpPage));
        admin.MapGet(
            "/ratelimits", context => context.Response.WriteAsJsonAsync(engine.RateLimits.Describe(), AdminJson.Pages.LimitsDescription));
        admin.MapPost("/ratelimits/reset", context => ResetLimitsAsync(engine, context));
        admin.MapPost("/cache/purge", context => PurgeCacheAsync(engine, context));
        admin.MapGet("/certs", context => context.Response.WriteAsJsonAsync(CertsPage.Create(identity.Current, engine.ServedCertificates.Concat(outside.Served), time.GetUtcNow()), AdminJson.Pages.JsonObject));
        admin.MapGet("/clusters", context =>
        {
            var clusters = ClustersPage.Describe(engine, discovery().Configuration);
            var wantsJson = context.Request.Query["format"] == "json"
                || context.Request.Headers.Accept.ToString().Contains("application/json", StringComparison.OrdinalIgnoreCase);
            if (wantsJson)
            {
                return context.Response.WriteAsJsonAsync(clusters, AdminJson.Pages.IEnumerableClusterDescription);
            }

            context.Response.ContentType = "text/plain; charset=utf-8";
            return ClustersPage.WriteAsync(context.Response, clusters);
        });
    }

    public static void MapXds(
        AdminEndpoint admin, Func<ProxySnapshot> snapshot, Func<DiscoveryState> discovery, IIdentitySource identity, TimeProvider time)
    {
        admin.MapGet("/config_dump", context =>
            context.Response.WriteAsJsonAsync(ConfigDump.Create(snapshot(), discovery()), AdminJson.Pages.ConfigDumpPage));
        admin.MapGet("/certs", context =>
            context.Response.WriteAsJsonAsync(CertsPage.Create(identity.Current, [], time.GetUtcNow()), AdminJson.Pages.JsonObject));
    }

    private static Task PurgeCacheAsync(ProxyEngine engine, HttpContext context)
    {
        // A mistyped or empty parameter must not purge everything.
        var query = context.Request.Query;
        if (!query.All(p => p is { Key: "host", Value: [{ Length: > 0 }] }
            || (p is { Key: "path" or "prefix", Value: [['/', ..] path] } && !path.Contains('?'))))
        {
            return PlainResponse.WriteAsync(
                context, StatusCodes.Status400BadRequest, "expected host=NAME, path=/PATH or prefix=/PATH, once each, without a query\n");
        }

        return engine.PurgeResponseCache(query["host"], query["path"], query["prefix"]) is { } count
            ? context.Response.WriteAsJsonAsync(new JsonObject { ["purged"] = count }, AdminJson.Pages.JsonObject)
            : PlainResponse.WriteAsync(context, StatusCodes.Status404NotFound, "the response cache is off; see --response-cache-mib\n");
    }

    private static async Task ResetLimitsAsync(ProxyEngine engine, HttpContext context)
    {
        string? QueryValue(string name) => context.Request.Query[name] is [{ Length: > 0 } text] ? text : null;

        try
        {
            var count = await engine.RateLimits.ResetAsync(QueryValue("service"), QueryValue("limit"), context.RequestAborted);
            context.Response.StatusCode = count == 0 ? StatusCodes.Status404NotFound : StatusCodes.Status200OK;
            await context.Response.WriteAsJsonAsync(new JsonObject { ["limits"] = count }, AdminJson.Pages.JsonObject);
        }
        catch (InvalidOperationException e)
        {
            context.Response.StatusCode = StatusCodes.Status503ServiceUnavailable;
            await context.Response.WriteAsync($"{e.Message}\n");
        }
    }
}
