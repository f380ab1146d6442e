using System.Collections.Concurrent;
using System.Net;
using Konsul.Mesh.Api.Http;
using Konsul.Mesh.Api.Replication;
using Konsul.Mesh.Proxy.Sidecar;
using Konsul.Mesh.TestKit;
using Microsoft.AspNetCore.Http;

namespace Konsul.Mesh.Docs.Tests.Names;

/// <summary>
/// The methods and paths that running programs have registered. A few paths are cases of a <c>switch</c> instead, so they are named
/// here, and count only if the program takes them.
/// </summary>
internal static class RouteNames
{
    private static readonly string[] AgentProbes = ["/metrics", "/health", "/health/live", "/health/ready"];
    private static readonly string[] ProxyProbes = ["/metrics", "/health", "/healthz", "/ready"];

    private static readonly Route[] ShortRoutes =
    [
        new("POST", "/register"), new("PUT", "/register"), new("DELETE", "/deregister/"), new("PUT", "/deregister/"),
        new("GET", "/services"), new("GET", "/kv/"), new("PUT", "/kv/"), new("DELETE", "/kv/"), new("GET", "/agent/"),
        new("PUT", "/agent/"),
    ];

    public static async Task<List<string>> AllAsync()
    {
        await using var mesh = new RunningPrograms();
        var server = RoutesOf((await mesh.StartServerAsync()).Api.Routes);
        var (agent, agentAddress) = await mesh.StartAgentAsync();
        var (sidecar, healthAddress) = await mesh.StartProxyAsync("sidecar", "--service-port", $"{FreePorts.Next()}");
        var (gateway, _) = await mesh.StartProxyAsync("gateway", "--kind", "ingress", "--listen", "127.0.0.1:0");
        var (xds, _) = await mesh.StartProxyAsync("xds", "--dir", mesh.PathOf("xds"));

        // The agent creates its endpoints for each request. Listing their routes uses nothing of the scope.
        var state = new ReplicatedState(new(), "agent", null!, TimeProvider.System);
        var agentRoutes = RoutesOf(agent.Endpoints(new(state, null!, new("dc1"), null!)).SelectMany(endpoints => endpoints.Routes));
        return
        [
            .. Named("server", server),
            .. Named("agent", agentRoutes),
            .. Named("agent", await AnsweredAsync(agentAddress, AgentProbes)),
            .. Named("sidecar-admin", AdminRoutesOf(sidecar)),
            .. Named("gateway-admin", AdminRoutesOf(gateway)),
            .. Named("xds-admin", AdminRoutesOf(xds)),
            .. Named("proxy-health", await AnsweredAsync(healthAddress, ProxyProbes)),
            .. Named("proxy-agent", server.Concat(ShortRoutes).Where(IsRelayedByAProxy)),
        ];
    }

    private static IEnumerable<string> Named(string port, IEnumerable<Route> routes) =>
        routes.Select(route => $"route {port} {route.Method} {route.Path}");

    private static List<Route> RoutesOf(IEnumerable<ApiRoute> routes) =>
        [.. routes.SelectMany(route => route.Methods.Keys.Select(method => new Route(method, route.Pattern)))];

    private static IEnumerable<Route> AdminRoutesOf(SidecarHost proxy)
    {
        var admin = Private.Field<LocalEndpoints>(proxy, "_endpoints").Admin;
        return RoutesIn("_gets", "GET").Concat(RoutesIn("_posts", "POST"));

        IEnumerable<Route> RoutesIn(string table, string method) =>
            Private.Field<ConcurrentDictionary<string, RequestDelegate>>(admin, table).Keys.Select(path => new Route(method, path));
    }

    private static bool IsRelayedByAProxy(Route route)
    {
        var router = Type.GetType("Konsul.Mesh.Proxy.Control.AgentApi.AgentRoute, Konsul.Mesh.Proxy.Control", throwOnError: true)!;
        var target = route.Path.EndsWith('/') ? $"{route.Path}name" : route.Path;
        return (bool)router.GetMethod("TryMatch")!.Invoke(null, [route.Method, target, null])!;
    }

    private static async Task<List<Route>> AnsweredAsync(string address, string[] paths)
    {
        using var client = new HttpClient { BaseAddress = new Uri($"http://{address}") };
        List<Route> answered = [];
        foreach (var path in paths)
        {
            using var response = await client.GetAsync(path);
            if (response.StatusCode is HttpStatusCode.OK or HttpStatusCode.ServiceUnavailable)
            {
                answered.Add(new("GET", path));
            }
        }

        return answered;
    }

    private sealed record Route(string Method, string Path);
}
