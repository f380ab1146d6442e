using System.Buffers;
using System.Security.Cryptography;
using System.Text.Json;
using Konsul.Mesh.Api.Authorization;
using Konsul.Mesh.Api.Errors;
using Konsul.Mesh.Api.Features.Catalog;
using Konsul.Mesh.Api.Features.Registration;
using Konsul.Mesh.Api.Features.Workloads;
using Konsul.Mesh.Api.Http;
using Konsul.Mesh.Api.Http.Blocking;
using Konsul.Mesh.Api.Json;
using Konsul.Mesh.Api.Replication;
using Konsul.Mesh.Model;
using Konsul.Mesh.Model.Acl;
using Konsul.Mesh.Model.Catalog;
using Konsul.Mesh.State.Catalog;
using Konsul.Mesh.State.Events;

namespace Konsul.Mesh.Api.Features.Agent;

/// <summary>
/// <c>/v1/agent/service*</c>: the services in <see cref="AgentScope"/>. A service, its sidecar and their checks are registered or
/// deregistered in one command.
/// </summary>
/// <param name="workloads">Null on a node agent, which serves only its own node.</param>
public sealed class AgentServiceEndpoints(
    ReplicatedState state, AgentScope scope, WorkloadRegistry? workloads, BlockingQueries queries, string datacenter, bool runScripts)
    : IEndpoints
{
    private const int ContentHashBytes = 8;

    public IEnumerable<ApiRoute> Routes =>
    [
        new ApiRoute("/v1/agent/services") { AllNamespaces = true }.Get(RouteRule.Filtered, ListAsync),
        new ApiRoute("/v1/agent/service/register") { MaxBody = 512 * 1024, AllNamespaces = true }.Put(RouteRule.Handler, RegisterAsync),
        new ApiRoute("/v1/agent/service/deregister/", "Missing service ID") { AllNamespaces = true }.Put(RouteRule.Handler, DeregisterAsync),
        new ApiRoute("/v1/agent/service/", "Missing service ID") { AllNamespaces = true }.Get(RouteRule.Handler, GetAsync),
    ];

    private Task ListAsync(ApiContext context) => FilteredResponse.MapAsync(
        context, scope.Services(context).Where(s => s.Id != Names.ServerService && context.Sees.Service(s.QualifiedName)),
        s => context.KeyOf(s.Namespace, s.Id), (w, s) => ServiceResponse.WriteAgent(w, s, datacenter), FilterSchemas.Agent);

    /// <summary>Blocks on the content's hash, not on an index: <c>hash</c> comes from the previous response.</summary>
    private async Task GetAsync(ApiContext context)
    {
        var (id, hash) = (context.Parameter, context.Query.Value("hash"));
        var service = scope.Service(context, id) ?? throw Unknown(id);
        var node = service.Node;
        context.Access.Require(AclResource.Service, AclAccess.Read, service.QualifiedName);
        if (hash.Length > 0 && ContentHash(service) == hash)
        {
            service = await queries.WaitForAsync(
                    context, [Topic.Proxy(node, service.Id)], () => state.View.Catalog.Instance(node, context.SingleNamespace, id),
                    s => s is null || ContentHash(s) != hash) ?? throw Unknown(id);

            // Another service may have taken the id.
            context.Access.Require(AclResource.Service, AclAccess.Read, service.QualifiedName);
        }

        var current = ContentHash(service);
        context.Http.Response.Headers["X-Consul-ContentHash"] = current;
        await context.JsonAsync(w => ServiceResponse.WriteAgent(w, service, datacenter, current));
    }

    private async Task RegisterAsync(ApiContext context)
    {
        var body = await context.DecodeAsync(ServiceRequest.Agent);
        if (workloads is not null && WorkloadCaller.Of(context) is { } caller)
        {
            await workloads.RegisterAsync(context, caller, body);
            return;
        }

        if (workloads is not null && await HostRegistration.TryRegisterAsync(context, state, body, datacenter))
            return;
        var (services, checks) = RegistrationTranslator.Translate(body, state.NodeName, context.Namespace);
        CheckTranslator.RefuseScripts(checks, runScripts);
        var register = new Register
        {
            Node = state.OwnNode,
            SkipNodeUpdate = true,
            Services = services,
            Checks = checks,
            ReplaceChecks = context.Query.Has("replace-existing-checks"),
            KeepCheckStatus = true,
        };
        await state.WriteAsync(context.Access, register, context.Aborted);

        // A sidecar needs the node name to query other servers, and its token may lack agent:read.
        context.Http.Response.Headers[RegistrationVersion.NodeHeader] = state.NodeName;
        await context.EmptyAsync();
    }

    private async Task DeregisterAsync(ApiContext context)
    {
        if (workloads is not null && WorkloadCaller.Of(context) is { } caller)
        {
            await workloads.DeregisterAsync(context, caller);
            return;
        }

        var id = context.Parameter;
        var service = await scope.FreshAsync(context, () => scope.Service(context, id));
        if (service is null || service.Id == Names.ServerService)
            throw ApiException.NotFound($"Unknown service ID \"{JsonValues.Shown(id)}\". Ensure that the service ID is passed, not the service name.");
        context.Access.Require(AclResource.Service, AclAccess.Write, service.QualifiedName);
        var catalog = state.View.Catalog;
        var deregister = new Deregister { Node = service.Node, ServiceIds = [.. SidecarTranslator.WithSidecar(catalog, service.Node, service.Id)] };
        await state.WriteAsync(context.Access, deregister, context.Aborted, Tombstones.Add);
        await context.EmptyAsync();
    }

    private string ContentHash(ServiceInstance service)
    {
        var buffer = new ArrayBufferWriter<byte>(512);
        using (var writer = new Utf8JsonWriter(buffer, JsonOutput.Compact))
        {
            ServiceResponse.WriteAgent(writer, service, datacenter);
        }

        return Convert.ToHexStringLower(SHA256.HashData(buffer.WrittenSpan).AsSpan(0, ContentHashBytes));
    }

    private static ApiException Unknown(string id) => ApiException.NotFound($"unknown service ID: {JsonValues.Shown(id)}");
}
