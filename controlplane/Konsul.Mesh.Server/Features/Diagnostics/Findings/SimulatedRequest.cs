using Konsul.Mesh.Model.Authorization;
using Konsul.Mesh.Model.Chains;
using Konsul.Mesh.Model.ConfigEntries.Parts;
using Konsul.Mesh.Model.Headers;
using Konsul.Mesh.Model.Snapshots;
using Konsul.Mesh.Model.Text;

namespace Konsul.Mesh.Server.Features.Diagnostics.Findings;

/// <summary>A request at one point on its way through the proxies. Every decision is made by the evaluator that they use.</summary>
internal sealed record SimulatedRequest(CallQuery Query, ChainHttpRequest Http)
{
    /// <summary>Stands for the JWT in its header, so that an edit of the header loses the token.</summary>
    private const string Placeholder = "<jwt>";

    /// <summary>Set once normalization has made a proxy respond itself, with a 400 or a redirect.</summary>
    public Finding? OwnResponse { get; private init; }

    public bool HasJwt => Query.Jwt is not null
        && (JwtHeader is not { } header || Http.HeaderValue(header.Name) == header.ValuePrefix + Placeholder);

    public PartialRequest Known => new(Query.Method, Http.Path, IsPrefix: Query.Target.Length == 0);

    private JwtLocationHeader? JwtHeader => Query.Jwt is var (provider, _) ? JwtLocations.Of(provider)[0].Header : null;

    /// <param name="host">Used unless the query has a Host header.</param>
    public static SimulatedRequest Of(CallQuery query, string host)
    {
        var http = new ChainHttpRequest(query.Method is "" ? "GET" : query.Method, query.Target is "" ? "/" : query.Target, query.Headers);
        var request = new SimulatedRequest(query, http).Set("Host", query.Host ?? host);
        return request.JwtHeader is { } header ? request.Set(header.Name, header.ValuePrefix + Placeholder) : request;
    }

    /// <param name="service">Whose proxy receives the request.</param>
    public SimulatedRequest Normalize(PathNormalizer normalizer, string service)
    {
        const string Fix = "Correct the request, or HTTP.Incoming.RequestNormalization in the mesh entry.";
        var kept = Http.Headers.DistinctBy(h => h.Key).ToDictionary();
        var target = normalizer.Normalize(Http.Target, kept);
        return this with
        {
            Http = Http with
            {
                Target = target.Error is null ? target.Text : Http.Target,
                Headers = Http.Headers.RemoveAll(h => !kept.ContainsKey(h.Key)),
                IsNormalized = true,
            },
            OwnResponse = OwnResponse ?? target switch
            {
                { Error: { } error } => Finding.Error($"The proxy of {service} responds with 400: {error}.", Fix),
                { IsRedirect: true } => Finding.Ok($"The proxy of {service} responds with a redirect to {target.Text}."),
                _ => null,
            },
        };
    }

    /// <summary>The request as a route sends it to one of its clusters.</summary>
    /// <param name="path">After the route's rewrite.</param>
    public SimulatedRequest Forward(string path, RouteShare share)
    {
        var sent = Http with { Target = path + Http.Target[Http.Path.Length..], Scheme = "http" };
        return (this with { Http = sent }).Edit(share.RequestHeaders);
    }

    /// <summary>The request as an ingress gateway routes it: without the JWT that it verified, unless that is forwarded.</summary>
    public SimulatedRequest Admit(IngressHost host)
    {
        var request = this;
        if (Query.Jwt is var (provider, _) && host.Permission is { } permission
            && Authorize(RequestPermissions.Of(permission)).Providers.Contains(provider.Name))
        {
            request = JwtHeader is { Forward: false } header ? Remove(header.Name) : this;
            request = provider.Forwarding is { HeaderName: [_, ..] payload } ? request.Set(payload, Placeholder) : request;
        }

        return request.Edit(host.RequestHeaders);
    }

    /// <param name="hasKeys">False if the proxy cannot verify the query's JWT.</param>
    /// <returns>The decision, and the JWT providers that it consulted.</returns>
    public (bool IsAllowed, HashSet<string> Providers) Authorize(RequestPermissions permissions, bool hasKeys = true)
    {
        var providers = new HashSet<string>();
        var request = new PermissionRequest(Http.Method, PathReadings.Decoded(Http.Path))
        {
            Scheme = Http.Scheme,
            Query = Http.Target[Http.Path.Length..],
            Tokens = name =>
            {
                providers.Add(name);
                return HasJwt && Query.Jwt is var (own, token) && own.Name == name ? new(hasKeys ? token : null, IsPresent: true) : default;
            },
        };
        foreach (var (name, value) in Http.Headers)
            request.AddHeader(name, value);
        return (permissions.Allow(request), providers);
    }

    /// <summary>Ignores the conditions on what the query leaves open.</summary>
    /// <param name="inAnyReading">As a rate limit matches a path.</param>
    public bool MayMatch(ServiceRouteHttpMatch match, bool inAnyReading = false)
    {
        if (!Query.IsExact)
        {
            match = match with { Header = [], Methods = Query.Method.Length > 0 ? match.Methods : [] };
            match = Query.Target.Length > 0 ? match : new ServiceRouteHttpMatch { Methods = match.Methods };
        }

        var matcher = new RouteMatcher(match);
        return inAnyReading ? matcher.MatchesAnyReading(Http) : matcher.Matches(Http);
    }

    /// <summary>The request as an ingress gateway's listener receives it.</summary>
    public SimulatedRequest Over(string scheme) => (this with { Http = Http with { Scheme = scheme } }).Set("X-Forwarded-Proto", scheme);

    private SimulatedRequest Set(string name, string value) => Remove(name).Add(name, value);

    private SimulatedRequest Add(string name, string value) =>
        this with { Http = Http with { Headers = [.. Http.Headers, new(name, value)] } };

    private SimulatedRequest Remove(string name) =>
        this with { Http = Http with { Headers = Http.Headers.RemoveAll(h => h.Key.Equals(name, StringComparison.OrdinalIgnoreCase)) } };

    private SimulatedRequest Edit(HeaderModifiers? edits)
    {
        if (edits is null)
            return this;
        var request = edits.Remove.Where(HeaderModifiers.IsEditable).Aggregate(this, (r, name) => r.Remove(name));
        request = edits.Set.Where(h => HeaderModifiers.IsEditable(h.Key)).Aggregate(request, (r, h) => r.Set(h.Key, h.Value));
        return edits.Add.Where(h => HeaderModifiers.IsEditable(h.Key)).Aggregate(request, (r, h) => r.Add(h.Key, h.Value));
    }
}
