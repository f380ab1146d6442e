using System.Text.Json.Nodes;
using Konsul.Mesh.Formats.GatewayApi;
using Konsul.Mesh.Kubernetes.GatewayApi;
using Konsul.Mesh.Kubernetes.Runtime;
using Konsul.Mesh.Kubernetes.Tests.Resources;
using Konsul.Mesh.Model.Chains;
using Konsul.Mesh.Model.ConfigEntries;
using Konsul.Mesh.Model.ConfigEntries.Parts;
using Konsul.Mesh.Model.Text;
using static Konsul.Mesh.Kubernetes.Tests.Resources.ResourceHarness;

namespace Konsul.Mesh.Kubernetes.Tests.GatewayApi;

/// <summary>Routes are reconciled into a fake server, and requests are then traced through its discovery chain.</summary>
public sealed class RouteTests
{
    private const string ToA = "backendRefs: [{name: a, port: 80}]";
    private const string ToB = "backendRefs: [{name: b, port: 80}]";
    private const string Canary = "[{backendRefs: [{name: a, port: 80, weight: 9}, {name: b, port: 80}]}]";

    private readonly ResourceHarness _mesh = new();

    public RouteTests()
    {
        foreach (var name in (string[])["api", "a", "b", "c"])
            _mesh.AddService(name);
    }

    [Theory]
    [InlineData("GET /v2", "prod/b")]
    [InlineData("GET /v2/", "prod/b")]
    [InlineData("GET /v2x", "prod/a")]
    [InlineData("GET /v2/exact", "prod/c")]
    [InlineData("POST /v2/x", "prod/api")]
    [InlineData("POST /v2/x?q=1", "prod/api", "x-one")]
    [InlineData("GET /v2/x?q=1", "prod/c", "X-One")]
    [InlineData("GET /v2/x?q=1", "prod/a")]
    public async Task HttpMatches_FollowTheSpecifiedPrecedence(string request, string expected, string? header = null)
    {
        Route("z-older", $$$"""[{{{{ToA}}}}, {matches: [{path: {value: /v2/}}], {{{ToB}}}}]""");
        Route("a-newer", """
            [{matches: [{path: {value: /v2}}], backendRefs: [{name: c, port: 80}]},
             {matches: [{path: {value: /v2}, queryParams: [{name: q, value: '1'}]}], backendRefs: [{name: a, port: 80}]},
             {matches: [{path: {value: /v2}, headers: [{name: x-one, value: '1'}, {name: X-ONE, value: '2'}]},
                        {path: {type: Exact, value: /v2/exact}}], backendRefs: [{name: c, port: 80}]},
             {matches: [{path: {value: /v2}, method: POST}], backendRefs: [{name: api, port: 80}]}]
            """);
        await _mesh.SettleAsync();

        Assert.Equal(expected, Trace(request, header));
    }

    [Theory]
    [InlineData("POST /shop.Cart/Add", "prod/b")]
    [InlineData("POST /shop.Cart/Get", "prod/a")]
    [InlineData("POST /shop.Other/Get", "prod/c")]
    [InlineData("POST /pay.V1/Charge", "prod/c")]
    [InlineData("POST /shop.Carts/Add", "404")]
    public async Task GrpcMatches_FollowTheSpecifiedPrecedence(string request, string expected)
    {
        var http = Route("http", $"[{{{ToA}}}]");
        Route("grpc", """
            [{matches: [{method: {method: Get}}, {method: {type: RegularExpression, service: '^pay\..*$'}}],
             backendRefs: [{name: c, port: 80}]},
             {matches: [{method: {service: shop.Cart}}], backendRefs: [{name: a, port: 80}]},
             {matches: [{method: {service: shop.Cart, method: Add}}], backendRefs: [{name: b, port: 80}]}]
            """, "GRPCRoute");
        await _mesh.SettleAsync();

        Assert.Equal((expected, "grpc"), (Trace(request), _mesh.Server.ProtocolOf("prod/api")));
        Assert.StartsWith("Conflicted: ", Condition(http, "Accepted"));
    }

    [Fact]
    public async Task Weights_ArePerRule_AndBackendRoutesDoNotApply()
    {
        Route("r", """
            [{matches: [{path: {value: /x}}], backendRefs: [{name: a, port: 80}, {name: b, port: 80}, {name: c, port: 80}]},
             {matches: [{path: {value: /y}}],
              backendRefs: [{name: api, port: 80, weight: 3}, {name: a, port: 80}, {name: b, port: 80, weight: 0}]}]
            """);
        Route("of-a", Canary, parent: "name: a");
        await _mesh.SettleAsync();

        Assert.Equal("prod/a 33.33, prod/b 33.34, prod/c 33.33", Trace("GET /x"));
        Assert.Equal("prod/api 75, prod/a 25, prod/b 0", Trace("GET /y"));
        Assert.Equal("404", Trace("GET /z"));
    }

    [Fact]
    public async Task WeightChange_IsOneWrite_AndDeletionLeavesNothing()
    {
        var route = Route("r", Canary);
        await _mesh.SettleAsync();
        Assert.Equal(("True", "True"), (Condition(route, "Accepted"), Condition(route, "ResolvedRefs")));

        Route("r", Canary.Replace("9", "1", StringComparison.Ordinal));
        Assert.StartsWith("PUT service-splitter prod/api.route-", Assert.Single(await _mesh.SettleAsync()));
        Assert.Equal("prod/a 50, prod/b 50", Trace("GET /"));

        _mesh.Delete("HTTPRoute", "r");
        Assert.Equal("DELETE service-router prod/api", (await _mesh.SettleAsync())[0]);
        Assert.Empty(_mesh.Server.Keys);
    }

    [Theory]
    [InlineData("{name: gone, port: 80}", "BackendNotFound")]
    [InlineData("{name: b, port: 81}", "BackendNotFound")]
    [InlineData("{group: example.com, kind: Bucket, name: b}", "InvalidKind")]
    [InlineData("{name: b, namespace: staging, port: 80}", "RefNotPermitted")]
    public async Task InvalidBackend_Gets500ForItsShare(string backend, string reason)
    {
        var route = Route("r", $$$"""
            [{backendRefs: [{{{backend}}}, {name: a, port: 80, weight: 3}]}, {matches: [{method: PUT}], backendRefs: [{{{backend}}}]}]
            """);
        await _mesh.SettleAsync();

        Assert.Equal(("prod/a", "500"), (Trace("GET /"), Trace("PUT /")));
        Assert.Equal(new ServiceRouteFault { AbortPercent = 25, AbortStatus = 500 }, Find("GET /").Definition.Fault);
        Assert.Equal("True", Condition(route, "Accepted"));
        Assert.StartsWith($"{reason}: spec.rules[0].backendRefs[0]: ", Condition(route, "ResolvedRefs"));
    }

    [Theory]
    [InlineData("HTTPRoute", "prod", "db", "staging/db")]
    [InlineData("GRPCRoute", "prod", "db", "500")]
    [InlineData("HTTPRoute", "other", "db", "500")]
    [InlineData("HTTPRoute", "prod", "other", "500")]
    public async Task BackendInAnotherNamespace_NeedsAMatchingGrant(string kind, string from, string to, string expected)
    {
        _mesh.AddService("db", "staging");
        Route("r", "[{backendRefs: [{name: db, namespace: staging, port: 80}]}]");
        var grants = _mesh.Cache.Watch(RouteResolver.ReferenceGrants);
        grants.Upsert(new CustomResource
        {
            Metadata = new() { NamespaceProperty = "staging", Name = "g" },
            Spec = Spec(
                $"{{from: [{{group: {RouteParser.Group}, kind: {kind}, namespace: {from}}}],"
                + $" to: [{{group: '', kind: Service, name: {to}}}]}}"),
        });
        await _mesh.SettleAsync();
        Assert.Equal(expected, Trace("GET /"));

        grants.Remove(grants.All.Single());
        await _mesh.SettleAsync();
        Assert.Equal(("500", null), (Trace("GET /"), _mesh.Server.Defaults("staging/db")));
    }

    [Theory]
    [InlineData("name: multi", "prod/multi prod/multi_admin")]
    [InlineData("name: multi, port: 9000", "prod/multi_admin")]
    [InlineData("name: multi, sectionName: web", "prod/multi")]
    [InlineData("name: multi, sectionName: web, port: 9000", "")]
    [InlineData("name: multi, port: 6379", "")]
    [InlineData("name: gone", "")]
    public async Task ParentRef_SelectsPorts(string parent, string routers)
    {
        _mesh.AddService(
            "multi", "prod",
            new() { Name = "web", Port = 80 }, new() { Name = "admin", Port = 9000 }, new() { Name = "redis", Port = 6379 });
        var route = Route("r", $"[{{{ToA}}}]", parent: parent);
        await _mesh.SettleAsync();

        Assert.Equal(routers, string.Join(' ', _mesh.Server.OfKind(ServiceRouter.KindWord).Select(e => e.Name).Order()));
        Assert.StartsWith(routers.Length > 0 ? "True" : "NoMatchingParent: spec.parentRefs[0]: ", Condition(route, "Accepted"));
    }

    [Theory]
    [InlineData("/foo", "/xyz", "/foo/bar", "/xyz/bar")]
    [InlineData("/foo/", "/xyz/", "/foo/bar", "/xyz/bar")]
    [InlineData("/foo", "/xyz", "/foo", "/xyz")]
    [InlineData("/foo", "/xyz", "/foo/", "/xyz/")]
    [InlineData("/foo", "", "/foo/bar", "/bar")]
    [InlineData("/foo", "/", "/foo", "/")]
    [InlineData("/", "/xyz", "/bar", "/xyz/bar")]
    public async Task ReplacePrefixMatch_ReplacesWholePathElements(string prefix, string replacement, string path, string expected)
    {
        Route("r", $$$$"""
            [{matches: [{path: {value: {{{{prefix}}}} }}], {{{{ToA}}}},
              filters: [{type: URLRewrite, urlRewrite: {path: {type: ReplacePrefixMatch, replacePrefixMatch: '{{{{replacement}}}}'}}}]}]
            """);
        await _mesh.SettleAsync();

        var route = Find($"GET {path}").Definition;
        var matched = route.Match!.Http!.PathExact + route.Match.Http.PathPrefix;
        Assert.Equal(expected, RequestPath.Rewrite(path, matched, route.Destination!.PrefixRewrite));
    }

    [Theory]
    [InlineData("hostname: example.com", "", 8080)]
    [InlineData("scheme: https", "https", 0)]
    [InlineData("scheme: https, port: 443", "https", 0)]
    [InlineData("port: 80", "http", 0)]
    [InlineData("statusCode: 302", "", 8080)]
    [InlineData("path: {type: ReplaceFullPath, replaceFullPath: /a}", "", 0)]
    public async Task Redirect_DerivesItsPort(string filter, string scheme, int port)
    {
        _mesh.AddService("api", "prod", new k8s.Models.V1ServicePort { Port = 8080 });
        Route("r", $"[{{filters: [{{type: RequestRedirect, requestRedirect: {{{filter}}}}}]}}]");
        await _mesh.SettleAsync();

        var redirect = Find("GET /").Definition.Redirect!;
        Assert.Equal((scheme, port, 302), (redirect.Scheme, redirect.Port, redirect.StatusCode));
    }

    [Fact]
    public async Task FiltersAndTimeouts_ReachTheRouter()
    {
        Route("r", """
            [{timeouts: {request: 5s, backendRequest: 1s}, retry: {attempts: 2, codes: [503]},
              filters: [{type: RequestHeaderModifier, requestHeaderModifier: {set: [{name: x-a, value: rule}], remove: [x-b]}},
                        {type: URLRewrite, urlRewrite: {hostname: a.example}},
                        {type: RequestMirror, requestMirror: {backendRef: {name: b, port: 80}, fraction: {numerator: 1, denominator: 8}}}],
              backendRefs: [{name: a, port: 80,
                filters: [{type: ResponseHeaderModifier, responseHeaderModifier: {add: [{name: x-c, value: a}]}}]}]}]
            """);
        await _mesh.SettleAsync();

        var route = Find("GET /").Definition;
        var to = route.Destination!;
        Assert.Equal(
            ("rule", "x-b", "a"), (to.RequestHeaders!.Set["x-a"], to.RequestHeaders.Remove.Single(), to.ResponseHeaders!.Add["x-c"]));
        Assert.Equal((5, 1, 2, 503), (to.RequestTimeout.Seconds, to.PerTryTimeout.Seconds, to.NumRetries, to.RetryOnStatusCodes.Single()));
        Assert.Equal("a.example", to.RequestHeaders.Set["Host"]);
        Assert.Equal(("prod/b", 12.5), (route.Mirror!.Service, route.Mirror.Percent));
    }

    [Fact]
    public async Task Protocol_IsMergedWithServiceDefaults_AndCanChangeUnderARoute()
    {
        var route = Route("r", Canary);
        _mesh.Apply("ServiceDefaults", "api", "{maxInboundConnections: 7}");
        await _mesh.SettleAsync();
        Assert.Equal(("http", 7), (_mesh.Server.ProtocolOf("prod/api"), _mesh.Server.Defaults("prod/api")!.MaxInboundConnections));

        var defaults = _mesh.Apply("ServiceDefaults", "api", "{protocol: http2}");
        await _mesh.SettleAsync();
        Assert.Equal(("http2", "prod/a 90, prod/b 10"), (_mesh.Server.ProtocolOf("prod/b"), Trace("GET /")));
        Assert.Equal(("True", "True"), (Condition(defaults, "Synced"), Condition(route, "Accepted")));

        defaults = _mesh.Apply("ServiceDefaults", "api", "{protocol: tcp}");
        await _mesh.SettleAsync();
        Assert.Equal("prod/a 90, prod/b 10", Trace("GET /"));
        Assert.StartsWith("Refused: ", Condition(defaults, "Synced"));
        Assert.StartsWith("UnsupportedProtocol: service prod/api has protocol tcp", Condition(route, "Accepted"));

        _mesh.Delete("HTTPRoute", "r");
        await _mesh.SettleAsync();
        Assert.Equal(["service-defaults prod/api"], _mesh.Server.Keys);
        Assert.Equal("True", Condition(defaults, "Synced"));
    }

    [Fact]
    public async Task InvalidUpdate_LeavesTheRouterInForce_UnlessThatHoldsUpAnotherRoute()
    {
        Route("r", Canary);
        await _mesh.SettleAsync();

        var route = Route("r", "[{filters: [{type: ExtensionRef}]}]");
        _mesh.Restart();

        Assert.Empty(await _mesh.SettleAsync());
        Assert.StartsWith("UnsupportedValue: spec.rules[0].filters[0].type", Condition(route, "Accepted"));

        var sibling = Route("sibling", $"[{{matches: [{{method: PUT}}], {ToB}}}]");
        await _mesh.SettleAsync();
        Assert.Equal(("prod/b", "True"), (Trace("PUT /"), Condition(sibling, "Accepted")));
    }

    [Fact]
    public async Task ExtendedFields_ReachTheRouter_AndHostnamesAreIgnored()
    {
        Route("r", """
            [{retry: {backoff: 2s}, backendRefs: [{name: a, port: 80}],
              filters: [{type: URLRewrite, urlRewrite: {path: {type: ReplaceFullPath, replaceFullPath: /new}}},
                        {type: CORS, cors: {allowOrigins: ['*'], maxAge: 7}}]},
             {matches: [{method: PUT}], filters: [{type: RequestRedirect, requestRedirect: {scheme: https}},
                        {type: ResponseHeaderModifier, responseHeaderModifier: {set: [{name: k, value: v}]}}]}], hostnames: [a.example]
            """);
        await _mesh.SettleAsync();

        var route = Find("GET /x").Definition;
        Assert.Equal(("/new", 2, 7), (route.Destination!.PathRewrite, route.Destination.RetryBackoff.Seconds, route.Cors!.MaxAge));
        Assert.Equal("v", Find("PUT /").Definition.Redirect!.ResponseHeaders!.Set["k"]);
    }

    [Fact]
    public async Task ConsumerRoute_WritesOnlyInItsOwnNamespace()
    {
        _mesh.AddService("db", "bank");
        var route = Route("r", "[{backendRefs: [{name: db, namespace: bank, port: 80}]}]", parent: "name: db, namespace: bank");

        Assert.StartsWith("PUT attached-route prod/db.route-", Assert.Single(await _mesh.SettleAsync()));
        Assert.Equal(("True", "True"), (Condition(route, "Accepted"), Condition(route, "ResolvedRefs")));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task RouteAndServiceRouter_TheOlderWins(bool routeIsOlder)
    {
        _mesh.Apply("ProxyDefaults", "global", "{config: {protocol: http}}", Release);
        var route = routeIsOlder ? Route("r", $"[{{{ToA}}}]") : null;
        var router = _mesh.Apply("ServiceRouter", "api", "{routes: [{destination: {service: b}}]}");
        route ??= Route("r", $"[{{{ToA}}}]");
        await _mesh.SettleAsync();

        Assert.Equal(routeIsOlder ? "prod/a" : "prod/b", Trace("GET /"));
        Assert.StartsWith("Conflict", Condition(routeIsOlder ? router : route, "Accepted"));
    }

    [Fact]
    public async Task HandWrittenDefaults_AreNotChangedForARoute()
    {
        _mesh.Server.Set(new ServiceDefaults { Name = "prod/b", MaxInboundConnections = 1 });
        var route = Route("r", Canary);

        Assert.Empty(await _mesh.SettleAsync());
        Assert.StartsWith("UnsupportedProtocol: service prod/b has protocol tcp", Condition(route, "Accepted"));
    }

    [Fact]
    public async Task StatusOfOtherControllers_IsLeftAlone()
    {
        var theirs = Spec("{parents: [{parentRef: {name: gateway}, controllerName: example.com/gateway, conditions: []}]}");
        var route = Route("r", Canary);
        route.Status = theirs;
        await _mesh.SettleAsync();
        Assert.Equal(
            ["example.com/gateway", "konsul.io/mesh-controller"],
            route.Status["parents"]!.AsArray().Select(p => (string?)p!["controllerName"]));

        route = _mesh.Apply("HTTPRoute", "r", "{parentRefs: [{name: gateway}], rules: [{filters: [{type: CORS}]}]}");
        await _mesh.SettleAsync();
        Assert.True(JsonNode.DeepEquals(theirs, route.Status));
        Assert.Empty(_mesh.Server.Keys);
    }

    private CustomResource Route(string name, string rules, string kind = "HTTPRoute", string parent = "name: api") =>
        _mesh.Apply(kind, name, $"{{parentRefs: [{{group: '', kind: Service, {parent}}}], rules: {rules.ReplaceLineEndings(" ")}}}");

    private DiscoveryChain Chain() => ChainCompiler.Compile(_mesh.Server, new ChainRequest { Service = "prod/api", Datacenter = "dc1" });

    private ChainRoute Find(string request, string? header = null)
    {
        var (chain, parts) = (Chain(), request.Split(' '));
        var router = (RouterNode)chain.Nodes[chain.StartNode];
        return router.Routes[RouteMatcher.Find(router, new ChainHttpRequest(parts[0], parts[1], header is null ? [] : [new(header, "1")]))];
    }

    /// <summary>The status of a direct response, or the services that get the request, with their weights.</summary>
    private string Trace(string request, string? header = null)
    {
        var (chain, route) = (Chain(), Find(request, header));
        return route.Definition.Response is { } response ? $"{response.StatusCode}" : Describe(route.NextNode);

        string Describe(string node) => chain.Nodes[node] is SplitterNode splitter
            ? string.Join(", ", splitter.Splits.Select(s => $"{Describe(s.NextNode)} {s.Weight}"))
            : chain.Targets[((ResolverNode)chain.Nodes[node]).Target].Service;
    }
}
