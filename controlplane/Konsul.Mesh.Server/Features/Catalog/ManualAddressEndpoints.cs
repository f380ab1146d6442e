using Konsul.Mesh.Api.Http;
using Konsul.Mesh.Api.Http.Blocking;
using Konsul.Mesh.Api.Json;
using Konsul.Mesh.Api.Replication;
using Konsul.Mesh.Model;
using Konsul.Mesh.Model.Acl;
using Konsul.Mesh.State.Catalog;
using Konsul.Mesh.State.Events;
using Konsul.Mesh.State.Queries;

namespace Konsul.Mesh.Server.Features.Catalog;

/// <summary>
/// <c>/v1/internal/service-virtual-ip</c>: assigns addresses, such as Kubernetes cluster IPs, that map captured traffic to a service.
/// </summary>
internal sealed class ManualAddressEndpoints(ReplicatedState state, BlockingQueries queries) : IEndpoints
{
    private readonly ManualAddressList _list = new();

    public IEnumerable<ApiRoute> Routes =>
        [new ApiRoute("/v1/internal/service-virtual-ip") { AllNamespaces = true }
            .Get(RouteRule.Filtered, ListAsync).Put(RouteRule.Write(AclResource.Mesh), AssignAsync)];

    private async Task ListAsync(ApiContext context)
    {
        var cluster = context.Http.Request.Query["cluster"].ToString();
        var rows = await queries.ReadAsync(context, [Topic.Services], view =>
        {
            var (index, all) = _list.Read(view);
            return new BlockingResult<IEnumerable<AssignManualAddresses>>(index, all.Where(row => (row.Cluster ?? "") == cluster));
        });
        var shown = rows.Where(r => context.Includes(QualifiedName.NamespaceOf(r.Service)) && context.Sees.Service(r.Service)).ToList();
        await context.JsonAsync(w => w.WriteList(shown, static (item, row) =>
        {
            item.WriteStartObject();
            item.WriteString("ServiceName", QualifiedName.NameOf(row.Service));
            item.WriteString("Namespace", QualifiedName.NamespaceOf(row.Service));
            item.WriteStrings("ManualVIPs", row.Addresses);
            item.WriteEndObject();
        }));
    }

    private async Task AssignAsync(ApiContext context)
    {
        var command = (await context.DecodeAsync(ManualAddressesRequest.Shape)).ToCommand(context);
        var found = VirtualServices.AddressOf(state.View, command.Service) is not null;

        // A cluster IP exists before the pods behind it, and must be released after they are gone.
        var isStored = found || command.IsForKubernetes() || command.Addresses.IsEmpty
            || !state.View.Catalog.ManualAddresses(command.Service).IsEmpty;
        var result = isStored ? await state.ProposeAsync(command, context.Aborted) : null;
        await context.JsonAsync(w =>
        {
            w.WriteStartObject();
            w.WriteBoolean("Found", found);
            w.WritePropertyName("UnassignedFrom");
            w.WriteList(result?.UnassignedFrom ?? [], static (item, service) =>
            {
                item.WriteStartObject();
                item.WriteStartObject("ServiceName");
                item.WriteString("Name", QualifiedName.NameOf(service));
                if (QualifiedName.NamespaceOf(service) is not Names.DefaultNamespace and var ns)
                    item.WriteString("Namespace", ns);
                item.WriteEndObject();
                item.WriteString("Peer", "");
                item.WriteEndObject();
            });
            w.WriteEndObject();
        });
    }
}
