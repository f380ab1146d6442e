using Konsul.Mesh.Api.Errors;
using Konsul.Mesh.Api.Features.Registration;
using Konsul.Mesh.Api.Http;
using Konsul.Mesh.Api.Http.Blocking;
using Konsul.Mesh.Api.Json;
using Konsul.Mesh.Model.Catalog;
using Konsul.Mesh.Model.Text;
using Konsul.Mesh.State.Catalog;
using Konsul.Mesh.State.Events;
using Konsul.Mesh.State.Rollouts;

namespace Konsul.Mesh.Api.Features.Catalog;

/// <summary><c>/v1/health/*</c>: instances with their health checks.</summary>
public sealed class HealthEndpoints(BlockingQueries queries, ResponseCache responses, string ownNode) : IEndpoints
{
    public IEnumerable<ApiRoute> Routes =>
    [
        new ApiRoute("/v1/health/service/", "Missing service name")
        { Cacheable = true, AllNamespaces = true, SpansDatacenters = true, Peered = PeerScope.Service }
            .Get(RouteRule.Filtered, c => ServiceAsync(c, InstanceSource.Named)),
        new ApiRoute("/v1/health/connect/", "Missing service name")
        { Cacheable = true, AllNamespaces = true, SpansDatacenters = true, Peered = PeerScope.Service }
            .Get(RouteRule.Filtered, c => ServiceAsync(c, InstanceSource.Connect)),
        new ApiRoute("/v1/health/ingress/", "Missing service name") { Cacheable = true, AllNamespaces = true }
            .Get(RouteRule.Filtered, c => ServiceAsync(c, InstanceSource.Ingress)),
        new ApiRoute("/v1/health/node/", "Missing node name") { AllNamespaces = true, Peered = PeerScope.All }
            .Get(RouteRule.Filtered, NodeAsync),
        new ApiRoute("/v1/health/checks/", "Missing service name") { AllNamespaces = true, Peered = PeerScope.Service }
            .Get(RouteRule.Filtered, ChecksAsync),
        new ApiRoute("/v1/health/state/", "Missing check state") { AllNamespaces = true, Peered = PeerScope.All }
            .Get(RouteRule.Filtered, StateAsync),
    ];

    private async Task ServiceAsync(ApiContext context, InstanceSource asked)
    {
        var (source, name) = asked.For(context);
        var (filter, passing) = (InstanceFilter.Parse(context.Query), Passing(context.Query));
        var place = responses.SlotOf(context, isOneNamespace: asked == InstanceSource.Named);
        var (index, view, _) = await queries.RunAsync(
            context, source.Topics(name), view => new BlockingResult<State.StateView>(source.Index(view, name), view));
        context.SetReadHeaders(index);
        context.Http.Response.Headers["X-Consul-Query-Backend"] = "blocking-query";
        var response = responses.Get(
            context, place, index,
            () => FilteredResponse.ListBody(context, Entries(), HealthEntryResponse.For(context.Sees), FilterSchemas.Entry),
            () => Entries().SelectMany(entry => entry.Checks));
        await context.JsonAsync(response);

        IEnumerable<HealthEntry> Entries()
        {
            var catalog = view.Catalog;
            var instances = filter.Apply(catalog, source.SeenBy(context.Sees, view, name));
            var all = NearSort.Sort(context, view, ownNode, instances, static i => i.Node.Name)
                .Select(i => new HealthEntry(i, catalog.ChecksOf(i.Service.Node, i.Service.Id)));
            return passing ? PassingOrLastResort(view, [.. all]) : all;
        }
    }

    private static List<HealthEntry> PassingOrLastResort(State.StateView view, List<HealthEntry> entries)
    {
        if (entries.FindAll(entry => entry.Checks.All(check => check.Status == CheckStatus.Passing)) is [_, ..] passing)
            return passing;

        var byKey = entries.ToLookup(entry => (entry.Instance.Service.Node, entry.Instance.Service.Id));
        var lastResort = LastResort.Among(view.Catalog, view.Rollouts, entries.Select(entry => entry.Instance.Service));
        return [.. lastResort.SelectMany(instance => byKey[(instance.Node, instance.Id)])];
    }

    private Task NodeAsync(ApiContext context)
    {
        var name = context.Parameter;
        return ChecksAsync(
            context, [Topic.Node(name)],
            view => new BlockingResult<IEnumerable<HealthCheck>>(
                view.Catalog.NodeIndex(name),
                view.Catalog.Checks(name).Where(context.Lists).OrderBy(c => c.CheckId != LivenessChecks.NodeCheckId)));
    }

    private Task ChecksAsync(ApiContext context)
    {
        var ((source, name), filter) = (InstanceSource.Named.For(context), InstanceFilter.Parse(context.Query));
        return ChecksAsync(context, source.Topics(name), view =>
        {
            var checks = source.Instances(view, name).SelectMany(i => view.Catalog.ChecksOnly(i.Node, i.Id)).Where(context.Sees.Check);
            return new BlockingResult<IEnumerable<HealthCheck>>(source.Index(view, name), Wanted(context, view, filter, checks));
        });
    }

    private Task StateAsync(ApiContext context)
    {
        var (word, filter) = (context.Parameter, InstanceFilter.Parse(context.Query));
        var status = CheckRequest.ParseStatus(word);
        if (status is null && word != "any")
            throw ApiException.BadRequest($"Invalid check state \"{JsonValues.Shown(word)}\": expected any, passing, warning or critical");
        return ChecksAsync(context, [Topic.Checks], view => new BlockingResult<IEnumerable<HealthCheck>>(
            view.Catalog.ChecksIndex,
            Wanted(context, view, filter, view.Catalog.AllChecks.Where(c => context.Lists(c) && (status is null || c.Status == status)))));
    }

    private IEnumerable<HealthCheck> Wanted(
        ApiContext context, State.StateView view, InstanceFilter filter, IEnumerable<HealthCheck> checks)
    {
        var taken = filter.NodeMeta.IsEmpty ? checks : checks.Where(c => view.Catalog.Node(c.Node) is { } node && filter.Takes(node));
        return NearSort.Sort(context, view, ownNode, taken, static c => c.Node);
    }

    private async Task ChecksAsync(
        ApiContext context, IReadOnlyList<Topic> topics, Func<State.StateView, BlockingResult<IEnumerable<HealthCheck>>> read)
    {
        var checks = await queries.ReadAsync(context, topics, read);
        await FilteredResponse.ListAsync(context, checks, CheckResponse.For(context.Sees), FilterSchemas.Check);
    }

    /// <summary>True if present without a value; otherwise parsed as a Go boolean.</summary>
    private static bool Passing(QueryParameters query)
    {
        if (!query.Has("passing"))
            return false;
        var text = query.Value("passing");
        return text.Length == 0
            || (GoLiterals.TryParseBool(text, out var passing) ? passing : throw ApiException.BadRequest("Invalid value for ?passing"));
    }
}
