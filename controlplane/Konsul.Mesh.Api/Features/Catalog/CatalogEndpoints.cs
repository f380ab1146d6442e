using System.Collections;
using System.Text.Json;
using Konsul.Mesh.Api.Authorization;
using Konsul.Mesh.Api.Errors;
using Konsul.Mesh.Api.Features.Registration;
using Konsul.Mesh.Api.Http;
using Konsul.Mesh.Api.Http.Blocking;
using Konsul.Mesh.Api.Json;
using Konsul.Mesh.Api.Replication;
using Konsul.Mesh.Model;
using Konsul.Mesh.Model.Acl;
using Konsul.Mesh.Model.Catalog;
using Konsul.Mesh.State.Catalog;
using Konsul.Mesh.State.Events;

namespace Konsul.Mesh.Api.Features.Catalog;

/// <summary><c>/v1/catalog/*</c>: all nodes and services, as the state machine holds them.</summary>
public sealed class CatalogEndpoints(ReplicatedState state, BlockingQueries queries, ResponseCache responses, ApiSettings settings)
    : IEndpoints
{
    public IEnumerable<ApiRoute> Routes =>
    [
        new ApiRoute("/v1/catalog/datacenters") { Cacheable = true, AllNamespaces = true }.Get(RouteRule.Anonymous, DatacentersAsync),
        new ApiRoute("/v1/catalog/nodes") { AllNamespaces = true, Peered = PeerScope.All }
            .Get(RouteRule.Filtered, NodesAsync),
        new ApiRoute("/v1/catalog/node/", "Missing node name") { AllNamespaces = true, Peered = PeerScope.All }
            .Get(RouteRule.Filtered, NodeAsync),
        new ApiRoute("/v1/catalog/node-services/", "Missing node name") { AllNamespaces = true, Peered = PeerScope.All }
            .Get(RouteRule.Filtered, NodeServicesAsync),
        new ApiRoute("/v1/catalog/services") { Cacheable = true, AllNamespaces = true, Peered = PeerScope.All }
            .Get(RouteRule.Filtered, ServicesAsync),
        new ApiRoute("/v1/catalog/service/", "Missing service name")
        { Cacheable = true, AllNamespaces = true, SpansDatacenters = true, Peered = PeerScope.Service }
            .Get(RouteRule.Filtered, c => InstancesAsync(c, InstanceSource.Named)),
        new ApiRoute("/v1/catalog/connect/", "Missing service name")
        { Cacheable = true, AllNamespaces = true, SpansDatacenters = true, Peered = PeerScope.Service }
            .Get(RouteRule.Filtered, c => InstancesAsync(c, InstanceSource.Connect)),
        new ApiRoute("/v1/catalog/register") { MaxBody = 512 * 1024, AllNamespaces = true }.Put(RouteRule.Handler, RegisterAsync),
        new ApiRoute("/v1/catalog/deregister") { AllNamespaces = true }.Put(RouteRule.Handler, DeregisterAsync),
    ];

    private async Task DatacentersAsync(ApiContext context)
    {
        // No state is needed, but ?cached clients expect the cache headers.
        if (context.Read.Cached)
            _ = await queries.ViewAsync(context);
        await context.JsonAsync(w => w.WriteList(settings.Remote?.Names ?? [settings.Datacenter], static (writer, name) => writer.WriteStringValue(name)));
    }

    private async Task NodesAsync(ApiContext context)
    {
        var filter = InstanceFilter.Parse(context.Query);
        var nodes = await queries.ReadAsync(
            context, [Topic.Nodes],
            view => new BlockingResult<IEnumerable<Node>>(
                view.Catalog.NodesIndex,
                NearSort.Sort(
                    context, view, state.NodeName, view.Catalog.Nodes.Where(n => context.Sees.Node(n) && filter.Takes(n)),
                    static n => n.Name)));
        await FilteredResponse.ListAsync(context, nodes, NodeResponse.Write, FilterSchemas.Node);
    }

    private async Task NodeAsync(ApiContext context)
    {
        var (node, services) = await ReadNodeAsync(context);
        await (node is null ? context.JsonAsync(w => w.WriteNullValue()) : context.JsonAsync(context.JsonBody(Steps)));

        IEnumerable Steps(Utf8JsonWriter w)
        {
            w.WriteStartObject();
            w.WritePropertyName("Node");
            NodeResponse.Write(w, node);
            w.WriteStartObject("Services");
            foreach (var service in services)
            {
                yield return null;
                w.WritePropertyName(context.KeyOf(service.Namespace, service.Id));
                ServiceResponse.WriteOfNode(w, service);
            }

            w.WriteEndObject();
            w.WriteEndObject();
        }
    }

    private async Task NodeServicesAsync(ApiContext context)
    {
        var (node, services) = await ReadNodeAsync(context);
        await context.JsonAsync(context.JsonBody(w =>
            JsonSteps.Enclosed(() => Open(w), w.ListSteps(services, ServiceResponse.WriteOfNode), w.WriteEndObject)));

        void Open(Utf8JsonWriter w)
        {
            w.WriteStartObject();
            w.WritePropertyName("Node");
            if (node is null)
                w.WriteNullValue();
            else
                NodeResponse.Write(w, node);

            w.WritePropertyName("Services");
        }
    }

    private Task<(Node? Node, List<ServiceInstance> Services)> ReadNodeAsync(ApiContext context)
    {
        var (name, merges) = (context.Parameter, CentralConfig.IsWanted(context.Query));
        return queries.ReadAsync(context, merges ? [Topic.Node(name), .. CentralConfig.Topics] : [Topic.Node(name)], view =>
        {
            var node = view.Catalog.Node(name) is { } found && context.Sees.Node(found) ? found : null;
            var services = node is null ? [] : view.Catalog.InstancesOn(name).Where(context.Lists);
            if (merges)
                services = services.Select(s => CentralConfig.Merge(view.Config, s));
            return new BlockingResult<(Node?, List<ServiceInstance>)>(
                merges ? Math.Max(view.Catalog.NodeIndex(name), CentralConfig.Index(view)) : view.Catalog.NodeIndex(name), (node, [.. FilteredResponse.Filter(context, services, ServiceResponse.WriteOfNode, FilterSchemas.OfNode)]), Missing: node is null);
        });
    }

    private async Task ServicesAsync(ApiContext context)
    {
        var (filter, narrowed) = (InstanceFilter.Parse(context.Query), context.Query.Has("filter") || context.Query.Has("node-meta"));
        var place = narrowed ? null : responses.SlotOf(context, isOneNamespace: true);
        var (index, catalog, _) = await queries.RunAsync(
            context, [Topic.Services], view => new BlockingResult<CatalogView>(view.Catalog.ServicesIndex, view.Catalog));
        context.SetReadHeaders(index);
        SteppedBody Write()
        {
            var services = narrowed
                ? Narrowed(context, catalog, filter)
                : catalog.Services().Where(s => context.Includes(QualifiedName.NamespaceOf(s.Name)) && context.Sees.Service(s.Name));
            var body = context.JsonBody(w => JsonSteps.Enclosed(w.WriteStartObject, w.ItemSteps(services, WriteTags), w.WriteEndObject));
            return body with { LookAhead = () => context.NoteLeftOut(services) };
        }

        void WriteTags(Utf8JsonWriter writer, ServiceSummary service) =>
            writer.WriteStrings(context.AllNamespaces ? service.Name : QualifiedName.NameOf(service.Name), service.Tags);

        // Node changes do not advance the services index.
        await context.JsonAsync(responses.Get(context, place, index, Write));
    }

    /// <summary>Summarizes only the matching instances. The filter sees them joined with their nodes.</summary>
    private static IEnumerable<ServiceSummary> Narrowed(ApiContext context, CatalogView catalog, InstanceFilter filter) => FilteredResponse
        .Filter(context, filter.Apply(catalog, catalog.AllInstances.Where(context.Lists)), static (w, e) => ServiceResponse.WriteJoined(w, e.Node, e.Service), FilterSchemas.Joined)
        .GroupBy(e => e.Service.QualifiedName, StringComparer.Ordinal).OrderBy(g => g.Key, StringComparer.Ordinal)
        .Select(g => new ServiceSummary(g.Key, [.. g.SelectMany(e => e.Service.Tags).Distinct(StringComparer.Ordinal).Order(StringComparer.Ordinal)], g.Count()));

    private async Task InstancesAsync(ApiContext context, InstanceSource asked)
    {
        var ((source, name), filter) = (asked.For(context), InstanceFilter.Parse(context.Query));
        var place = responses.SlotOf(context, isOneNamespace: asked == InstanceSource.Named);
        var (index, view, _) = await queries.RunAsync(
            context, source.Topics(name), view => new BlockingResult<State.StateView>(source.Index(view, name), view));
        context.SetReadHeaders(index);
        await context.JsonAsync(responses.Get(context, place, index, () => FilteredResponse.ListBody(
            context, NearSort.Sort(context, view, state.NodeName, filter.Apply(view.Catalog, source.SeenBy(context.Sees, view, name)), static i => i.Node.Name),
            static (w, e) => ServiceResponse.WriteJoined(w, e.Node, e.Service), FilterSchemas.Joined)));
    }

    private async Task RegisterAsync(ApiContext context)
    {
        var body = await context.DecodeAsync(CatalogRequest.Register);
        if (settings.IsRemoteDatacenter(body.Datacenter))
        {
            await settings.ForwardToAsync(context, body.Datacenter);
            return;
        }

        if (body.Node.Length == 0 || (body.Address.Length == 0 && !body.SkipNodeUpdate))
            throw ApiException.BadRequest("Must provide node and address");
        if (Names.CheckName(body.Node) is { } wrong)
            throw ApiException.BadRequest($"Invalid node name: Node \"{JsonValues.Shown(body.Node)}\" {wrong}");
        if (body.Id.Length > 0 && !Guid.TryParse(body.Id, out _))
            throw ApiException.BadRequest("Invalid node ID: ID is not a UUID");
        ServiceTranslator.CheckAddress("Address", body.Address);
        ServiceTranslator.CheckMeta("Invalid Node Meta", body.Meta);
        var ns = NamespaceField.Resolve(body.Service?.Namespace, context.NamespaceOr(body.Namespace));

        // SkipNodeUpdate does not apply to an unknown node: its first service or check creates it.
        if (body.SkipNodeUpdate && !IsKnown(body.Node))
            await state.BarrierAsync(context.Aborted);
        var register = new Register
        {
            Node = new Node
            {
                Id = body.Id,
                Name = body.Node,
                Address = body.Address,
                Datacenter = settings.Datacenter,
                TaggedAddresses = body.TaggedAddresses,
                Meta = body.Meta,
            },
            SkipNodeUpdate = body.SkipNodeUpdate && IsKnown(body.Node),
            Services = body.Service is null ? [] : [ServiceTranslator.Translate(body.Service, body.Node, ns).InNamespace(ns)],
            Checks = [.. body.Checks.Select(c => CheckTranslator.Reported(c, body.Node).InNamespace(CheckTranslator.NamespaceOf(c, ns)))],
        };
        var result = await state.TryWriteAsync(context.Access, register, context.Aborted);
        var hasLostNode = !result.Success && register.SkipNodeUpdate && !IsKnown(body.Node);
        if (hasLostNode)
            result = await state.TryWriteAsync(context.Access, register with { SkipNodeUpdate = false }, context.Aborted);
        if (!result.Success)
            throw ReplicatedState.Refused(result);
        if (context.AgentNode is not null)
            context.SetReadHeaders(IndexOf(register, result.Index));
        await context.BoolAsync(true);
    }

    private bool IsKnown(string node) => state.View.Catalog.Node(node) is not null;

    /// <summary>
    /// The index that a write left on its service, by which a node agent recognizes later changes. It is older than the write if that
    /// did not change the service.
    /// </summary>
    private ulong IndexOf(Register register, ulong writeIndex)
    {
        var stored = register.Services is [var service] ? state.View.Catalog.Instance(service.Node, service.Id) : null;
        return Math.Min(stored?.ModifyIndex ?? writeIndex, writeIndex);
    }

    private async Task DeregisterAsync(ApiContext context)
    {
        var body = await context.DecodeAsync(DeregisterRequest.Shape);
        if (settings.IsRemoteDatacenter(body.Datacenter))
        {
            await settings.ForwardToAsync(context, body.Datacenter);
            return;
        }

        if (body.Node.Length == 0)
            throw ApiException.BadRequest("Must provide node");
        var ns = context.NamespaceOr(body.Namespace);

        // A follower may not have seen the instance yet, and would miss it and its tombstone.
        await state.BarrierAsync(context.Aborted);
        var catalog = state.View.Catalog;
        if (Removal(catalog, body, ns) is { } deregister)
        {
            await state.WriteAsync(context.Access, deregister, context.Aborted, Tombstones.Add);
        }
        else
        {
            context.Access.Require(AclResource.Node, AclAccess.Write, body.Node);
        }

        await context.BoolAsync(true);
    }

    /// <summary>Null if the namespace has no such service or check.</summary>
    private static Deregister? Removal(CatalogView catalog, DeregisterRequest body, string ns)
    {
        var removal = new Deregister { Node = body.Node };
        if (body.ServiceId.Length > 0)
            return catalog.Instance(body.Node, ns, body.ServiceId) is { } instance ? removal with { ServiceIds = [instance.Id] } : null;
        if (body.CheckId.Length > 0)
            return catalog.Check(body.Node, ns, body.CheckId) is { } check ? removal with { CheckIds = [check.CheckId] } : null;
        return removal;
    }
}
