using Konsul.Mesh.Api.Authorization;
using Konsul.Mesh.Api.Errors;
using Konsul.Mesh.Api.Features.HealthChecks;
using Konsul.Mesh.Api.Features.Workloads;
using Konsul.Mesh.Api.Http;
using Konsul.Mesh.Api.Json;
using Konsul.Mesh.Api.Replication;
using Konsul.Mesh.Model.Acl;
using Konsul.Mesh.Model.Text;
using Konsul.Mesh.State.Catalog;
using Konsul.Mesh.State.Commands;

namespace Konsul.Mesh.Api.Features.Agent;

/// <summary>
/// <c>/v1/agent/maintenance</c> and <c>service/maintenance</c>: toggles maintenance mode for the local node or one of its services.
/// </summary>
public sealed class MaintenanceEndpoints(ReplicatedState state, AgentScope scope) : IEndpoints
{
    public IEnumerable<ApiRoute> Routes =>
    [
        new ApiRoute("/v1/agent/maintenance").Put(RouteRule.Handler, NodeAsync),
        new ApiRoute("/v1/agent/service/maintenance/", "Missing service ID") { AllNamespaces = true }.Put(RouteRule.Handler, ServiceAsync),
    ];

    private async Task NodeAsync(ApiContext context) =>
        await SetAsync(context, (await scope.NodeToWriteAsync(context)).Name, "");

    private Task ServiceAsync(ApiContext context)
    {
        var id = context.Parameter;
        var service = scope.Service(context, id) ??
            throw ApiException.NotFound($"Unknown service ID \"{JsonValues.Shown(id)}\". Ensure that the service ID is passed, not the service name.");
        context.Access.Require(AclResource.Service, AclAccess.Write, service.QualifiedName);
        return SetAsync(context, service.Node, id, service.Namespace);
    }

    private async Task SetAsync(ApiContext context, string node, string serviceId, string? ns = null)
    {
        if (!context.Query.Has("enable"))
            throw ApiException.BadRequest("Missing value for enable");
        var enable = GoLiterals.TryParseBool(context.Query.Value("enable"), out var value)
            ? value
            : throw ApiException.BadRequest($"Invalid value for enable: \"{JsonValues.Shown(context.Query.Value("enable"))}\"");
        var reason = CheckOutput.Truncate(context.Query.Value("reason"), 0);
        var check = MaintenanceCheck.Of(node, serviceId, reason).InNamespace(ns);
        Command command = enable
            ? new Register { Node = new() { Name = node, Address = "" }, SkipNodeUpdate = true, Checks = [check] }
            : new Deregister { Node = node, CheckIds = [check.CheckId] };
        if (enable
            || await scope.FreshAsync(context, () => state.View.Catalog.Check(node, check.CheckId)) is not null)
            await state.WriteAsync(context.Access, command, context.Aborted);
        await context.EmptyAsync();
    }
}
