using Konsul.Mesh.Api.Http;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;

namespace Konsul.Mesh.Proxy.NodeAgent.Cache;

/// <summary>A client's request to the agent, without its blocking parameters.</summary>
/// <param name="Target">The path and those parameters that decide the content, including the namespace header's.</param>
internal sealed record ClientRequest(string Path, string Target, QueryParameters Query, string? Token)
{
    /// <exception cref="Api.Errors.ApiException">400: the target is malformed.</exception>
    public static ClientRequest Of(HttpContext http)
    {
        var target = RequestTarget.Parse(http.Features.GetRequiredFeature<IHttpRequestFeature>().RawTarget);
        var query = QueryParameters.Parse(target.Query);
        var kept = target.Query.Split('&', StringSplitOptions.RemoveEmptyEntries)
            .Where(pair => Uri.UnescapeDataString(pair.Split('=')[0]) is not ("index" or "wait" or "token" or "stale" or "cached"))
                .ToList();
        if (query.Value("ns").Length == 0 && http.Request.Headers["X-Consul-Namespace"].ToString() is { Length: > 0 } ns)
            kept.Insert(0, $"ns={Uri.EscapeDataString(ns)}");
        var canonical = kept.Count == 0 ? target.Path : $"{target.Path}?{string.Join('&', kept)}";
        return new ClientRequest(target.Path, canonical, query, PresentedToken.Of(http.Request, query));
    }

    public bool IsKv => IsUnder("/v1/kv/");

    public bool IsUnder(string prefix) => Path.StartsWith(prefix, StringComparison.Ordinal);

    public bool IsForDatacenter(string? datacenter) =>
        !Query.Has("global") && new[] { Query.Value("dc"), Query.Value("datacenter") }.All(dc => dc.Length == 0 || dc == datacenter);
}
