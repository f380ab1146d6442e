using Konsul.Mesh.Discovery.Diagnosis;
using Konsul.Mesh.Model.Catalog;
using Konsul.Mesh.State;
using Konsul.Mesh.State.Acl;

namespace Konsul.Mesh.Server.Features.Rehearsal;

/// <summary>The calls that proxies are configured to make. Each needs an intention, even if it is rare, like a monthly job's.</summary>
internal static class DeclaredUpstreams
{
    /// <returns>The sources that had no observed call, by the identity of their destination, as far as the token may see both.</returns>
    public static ILookup<string, string> WithoutCalls(StateView view, UpstreamResolver resolver, Observation observed, AclFilter sees)
    {
        var edges =
            from proxy in view.Catalog.AllInstances
            let source = proxy is { Kind: ServiceKind.ConnectProxy, Proxy: { } sidecar }
                ? sidecar.DestinationServiceName
                : proxy.QualifiedName
            from path in resolver.Declared(proxy)
            from cluster in path.Clusters
            from decided in resolver.Decide(source, cluster)
            select (Source: source, decided.Destination);
        return edges.Distinct()
            .Where(edge => !observed.Calls.GetValueOrDefault(edge.Destination, []).Exists(call => call.Source == edge.Source))
            .Where(edge => sees.Service(edge.Source) && sees.IntentionsOf(edge.Destination))
            .OrderBy(edge => edge.Source, StringComparer.Ordinal)
            .ToLookup(edge => edge.Destination, edge => edge.Source);
    }
}
