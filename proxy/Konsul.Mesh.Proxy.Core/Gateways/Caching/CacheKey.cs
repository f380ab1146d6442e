using System.Security.Cryptography;
using System.Text;
using Konsul.Mesh.Proxy.Core.Forwarding.Yarp;
using Konsul.Mesh.Proxy.Core.HttpRules;
using Konsul.Mesh.Proxy.Core.Routing;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;

namespace Konsul.Mesh.Proxy.Core.Gateways.Caching;

/// <summary>Cache keys are SHA-256 hashes, so that a client cannot choose their size.</summary>
internal static class CacheKey
{
    /// <summary>
    /// Frameworks build links from these, or let them replace the path or the method, without naming them in Vary. Outside the key, they
    /// would let one client choose the response that the others get.
    /// </summary>
    private static readonly string[] OriginHeaders =
    [
        "Host", ForwardedHeaders.Proto, ForwardedHeaders.Host, ForwardedHeaders.Port, "Forwarded", "X-Forwarded-Scheme", "X-Scheme",
        "X-Forwarded-Ssl", "X-Forwarded-Prefix", "X-Forwarded-Server", "X-Host", "X-Original-URL", "X-Rewrite-URL",
        "X-HTTP-Method-Override", "X-HTTP-Method", "X-Method-Override",
    ];

    /// <summary>The key that all variants share. Call after the route's edits.</summary>
    /// <param name="authority">The Host header as the client sent it.</param>
    /// <param name="plan">Where the request was routed.</param>
    public static string OfResource(RequestContext context, string authority, RequestPlan plan, CacheScope scope)
    {
        var (serviceEdits, routeEdits) = (context.Destination.Ingress?.RequestHeaders, plan.Steps?.RequestHeaders);
        var rewritten = context.Http.Features.GetRequiredFeature<IHttpRequestFeature>().RawTarget;
        string?[] parts =
        [
            context.Connection.Listener.Model.Name, authority, context.Target.Text,
            plan.Cluster.Model.Config.Name, scope.Id, rewritten, serviceEdits?.Fingerprint, routeEdits?.Fingerprint,
        ];
        string[] headers = [.. OriginHeaders, .. serviceEdits?.VariableHeaders ?? [], .. routeEdits?.VariableHeaders ?? []];
        return OfVariant(string.Join('\n', parts), headers, context.RequestHeaders);
    }

    public static string OfVariant(string resource, string[] vary, IHeaderDictionary request)
    {
        var text = new StringBuilder(resource);
        foreach (var name in vary)
        {
            var values = request[name];
            text.Append('\n').Append(name).Append(':').Append(values.Count).Append(':').Append(values.ToString());
        }

        return Convert.ToHexString(SHA256.HashData(Encoding.UTF8.GetBytes(text.ToString())));
    }
}
