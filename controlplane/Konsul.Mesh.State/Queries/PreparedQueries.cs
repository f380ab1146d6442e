using System.Collections.Immutable;
using Konsul.Mesh.Model;
using Konsul.Mesh.Model.Catalog;
using Konsul.Mesh.Model.Queries;
using Konsul.Mesh.State.Catalog;
using Konsul.Mesh.State.Rollouts;

namespace Konsul.Mesh.State.Queries;

/// <summary>Executes prepared queries for HTTP and DNS.</summary>
public static class PreparedQueries
{
    /// <summary>Finds a query by ID or name, renders its template and executes it against the local catalog.</summary>
    /// <param name="idOrName">Case-insensitive.</param>
    /// <param name="request">The caller's parameters.</param>
    /// <param name="random">Shuffles the results to spread load.</param>
    /// <returns>Null if no query matches.</returns>
    /// <exception cref="FormatException">The template cannot be filled for this name.</exception>
    public static QueryResult? Resolve(StateView view, string idOrName, QueryRequest request, IRandom random) =>
        view.Queries.ByIdOrName(idOrName) is { } stored ? Execute(view, Fill(stored, idOrName), request, random) : null;

    /// <summary>Executes a query whose template is already rendered.</summary>
    public static QueryResult Execute(StateView view, PreparedQuery query, QueryRequest request, IRandom random)
    {
        var service = query.Service!;
        var found = service.Failover is { SkipLocalDatacenter: true } ? [] : Find(view, service, request);
        Shuffle(found, random);
        if (Nearest(service, request) is { Length: > 0 } near)
        {
            // The node itself first, then by network distance. Nodes without coordinates stay shuffled.
            found = [.. found.OrderBy(f => string.Equals(f.Node.Name, near, StringComparison.OrdinalIgnoreCase) ? -1 : view.Network.Distance(near, f.Node.Name))];
        }

        return new QueryResult
        {
            Query = query,
            Instances = [.. request.Limit > 0 ? found.Take(request.Limit) : found],
            Datacenter = request.Datacenter,
        };
    }

    /// <summary>Renders a template for one name. Other queries are returned without substitution.</summary>
    /// <exception cref="FormatException">A text cannot be filled.</exception>
    public static PreparedQuery Fill(PreparedQuery query, string name)
    {
        var service = query.Service ?? new QueryService();
        if (!query.IsTemplate)
        {
            return query with { Service = service };
        }

        var text = QueryTemplateText.For(query, name);
        var tags = service.Tags.Select(text.Fill);
        return query with
        {
            Service = service with
            {
                Service = text.Fill(service.Service),
                Near = text.Fill(service.Near),
                Tags = [.. query.Template!.RemoveEmptyTags ? tags.Where(t => t is not ("" or "!")) : tags],
                IgnoreCheckIds = [.. service.IgnoreCheckIds.Select(text.Fill)],
                NodeMeta = Fill(text, service.NodeMeta),
                ServiceMeta = Fill(text, service.ServiceMeta),
                Failover = service.Failover is { } failover ? failover with { Datacenters = [.. failover.Datacenters.Select(text.Fill)] } : null,
            },
        };
    }

    private static ImmutableSortedDictionary<string, string> Fill(QueryTemplateText text, ImmutableSortedDictionary<string, string> map)
    {
        var filled = ImmutableSortedDictionary.CreateBuilder<string, string>(StringComparer.Ordinal);
        foreach (var (key, value) in map)
        {
            filled[text.Fill(key)] = text.Fill(value);
        }

        return filled.ToImmutable();
    }

    private static List<QueryInstance> Find(StateView view, QueryService service, QueryRequest request)
    {
        var catalog = view.Catalog;
        var (found, failing) = (new List<QueryInstance>(), new List<ServiceInstance>());
        var name = CatalogName.Qualify(service.Namespace, service.Service);
        var instances = request.Connect || service.Connect ? catalog.ConnectEndpoints(name) : catalog.Instances(name);
        foreach (var instance in instances.Where(request.IsVisible))
        {
            if (catalog.Node(instance.Node) is { } node && HasAll(node.Meta, service.NodeMeta) && HasAll(instance.Meta, service.ServiceMeta)
                && service.Tags.All(t => MatchesTag(instance.Tags, t)))
            {
                var checks = catalog.ChecksOf(instance.Node, instance.Id);
                var worst = checks.Where(c => !service.IgnoreCheckIds.Contains(CatalogName.Bare(c.Namespace, c.CheckId)))
                    .Select(c => c.Status).DefaultIfEmpty(CheckStatus.Passing).Max();
                if (worst == CheckStatus.Passing || (worst == CheckStatus.Warning && !service.OnlyPassing))
                {
                    found.Add(new QueryInstance(node, instance, checks));
                }
                else
                {
                    failing.Add(instance);
                }
            }
        }

        // Another datacenter's released instances are better than this one's held ones.
        if (found.Count == 0 && service.Failover is null)
        {
            var held = LastResort.Among(catalog, view.Rollouts, failing);
            found.AddRange(held.Select(i => new QueryInstance(catalog.Node(i.Node)!, i, catalog.ChecksOf(i.Node, i.Id))));
        }

        return found;
    }

    private static bool MatchesTag(ImmutableArray<string> tags, string wanted) => wanted.StartsWith('!')
        ? !tags.Contains(wanted[1..], StringComparer.OrdinalIgnoreCase)
        : tags.Contains(wanted, StringComparer.OrdinalIgnoreCase);

    private static bool HasAll(ImmutableSortedDictionary<string, string> meta, ImmutableSortedDictionary<string, string> wanted) =>
        wanted.All(w => meta.TryGetValue(w.Key, out var value) && value == w.Value);

    private static string Nearest(QueryService service, QueryRequest request)
    {
        var near = request.Near.Length > 0 ? request.Near : service.Near;
        return near == "_agent" ? request.OwnNode : near;
    }

    private static void Shuffle(List<QueryInstance> items, IRandom random)
    {
        for (var i = items.Count - 1; i > 0; i--)
        {
            var j = random.Next(i + 1);
            (items[i], items[j]) = (items[j], items[i]);
        }
    }
}
