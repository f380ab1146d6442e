using System.Collections.Immutable;
using Konsul.Mesh.Model.Routing;
using Konsul.Mesh.Model.Snapshots;
using Konsul.Mesh.Proxy.Core.Identity;
using Konsul.Mesh.Proxy.Core.Routing;

namespace Konsul.Mesh.Proxy.Core.Management;

/// <summary>
/// Compiles a snapshot's route tables and resolves their clusters. Unchanged tables are reused, along with their split counters.
/// </summary>
internal static class RouteTableCompiler
{
    /// <param name="models">By cluster; null when nothing changed.</param>
    /// <returns>Null, or why the snapshot is invalid. Nothing is applied in either case.</returns>
    public static string? Compile(
        ProxySnapshot old, ProxySnapshot next, ImmutableDictionary<string, RoutedCluster> clusters,
        out Dictionary<string, RouteTableModel>? models)
    {
        models = null;
        if (ReferenceEquals(old.RouteTables, next.RouteTables) && ReferenceEquals(old.Clusters, next.Clusters))
        {
            return null;
        }

        var compiled = new Dictionary<string, RouteTableModel>(next.RouteTables.Count, StringComparer.Ordinal);
        foreach (var (name, table) in next.RouteTables)
        {
            if (table.Clusters.FirstOrDefault(c => !clusters.ContainsKey(c)) is { } missing)
            {
                return $"The route table of {name} references unknown cluster {missing}.";
            }

            if (table.Attachment is not null)
            {
                continue;
            }

            var isSame = ReferenceEquals(old.RouteTables.GetValueOrDefault(name), table);
            compiled[name] = isSame && clusters[name].Routes is { } known ? known : new(Compile(table, clusters[name], clusters));
        }

        models = compiled;
        return null;
    }

    public static void Publish(Dictionary<string, RouteTableModel>? models, ImmutableDictionary<string, RoutedCluster> clusters)
    {
        if (models is null)
        {
            return;
        }

        var targets = models.Values.SelectMany(table => table.Targets).Concat(clusters.Values.SelectMany(c => c.Failover)).ToHashSet();
        foreach (var (name, cluster) in clusters)
        {
            cluster.Routes = models.GetValueOrDefault(name);
            cluster.SetRedirected(cluster.Routes is not null && !targets.Contains(cluster));
        }
    }

    /// <param name="own">Direct responses are reported under this cluster.</param>
    /// <param name="files">Null for a cluster's table. Only those that are attached to a gateway have edge policies.</param>
    public static RuleModel[] Compile(
        RouteTable table, RoutedCluster own, ImmutableDictionary<string, RoutedCluster> clusters, FileSecrets? files = null) =>
    [
        .. from rule in table.Rules
           let edge = files is null ? null : GatewayPolicyModel.Of(rule.Edge, files)
           select new RuleModel(new PathRule(rule), Shares(own, rule, clusters), edge)
           {
               Cors = rule.Cors is { } cors ? new CorsStep(cors) : null,
           },
    ];

    private static (int, RequestPlan)[] Shares(RoutedCluster own, RouteRule rule, ImmutableDictionary<string, RoutedCluster> clusters)
    {
        var fault = rule.Fault is null ? null : new FaultStep(rule.Fault);
        if (rule.Shares.IsEmpty)
        {
            var response = new RouteSteps { Fault = fault, Response = new DirectResponse(rule) };
            return [(RouteShare.Whole, new RequestPlan(own, RoutePolicy.Default, response))];
        }

        var shares = new (int, RequestPlan)[rule.Shares.Length];
        MirrorStep[] copies = [.. rule.Mirrors.Select(copy => new MirrorStep(clusters[copy.Cluster], copy))];
        var mirrors = copies.Length == 0 ? null : new MirrorSet(copies);
        var rewrite = RewriteStep.Of(rule);
        var upTo = 0;
        for (var i = 0; i < shares.Length; i++)
        {
            var share = rule.Shares[i];
            upTo = i == shares.Length - 1 ? RouteShare.Whole : upTo + share.Parts;
            var steps = new RouteSteps
            {
                Fault = fault,
                Rewrite = rewrite,
                RequestHeaders = HeaderStep.Of(share.RequestHeaders),
                ResponseHeaders = HeaderStep.Of(share.ResponseHeaders),
                Mirrors = mirrors,
            };
            shares[i] = (upTo, new RequestPlan(clusters[share.Cluster], Policy(rule, share), steps == RouteSteps.None ? null : steps));
        }

        return shares;
    }

    private static RoutePolicy Policy(RouteRule rule, RouteShare share) =>
        new() { RequestTimeout = share.RequestTimeout, IdleTimeout = rule.IdleTimeout, Retry = rule.Retry };
}
