using Konsul.Mesh.Api.Authorization;
using Konsul.Mesh.Api.Errors;
using Konsul.Mesh.Api.Features.Catalog;
using Konsul.Mesh.Api.Features.HealthChecks;
using Konsul.Mesh.Api.Features.Registration;
using Konsul.Mesh.Api.Features.Workloads;
using Konsul.Mesh.Api.Http;
using Konsul.Mesh.Api.Json;
using Konsul.Mesh.Api.Replication;
using Konsul.Mesh.Model.Catalog;
using Konsul.Mesh.State.Catalog;

namespace Konsul.Mesh.Api.Features.Agent;

/// <summary><c>/v1/agent/check*</c>: the checks in <see cref="AgentScope"/>.</summary>
public sealed class AgentCheckEndpoints(ReplicatedState state, AgentScope scope, WorkloadRegistry? workloads, TtlRouter ttl, bool runScripts)
    : IEndpoints
{
    public IEnumerable<ApiRoute> Routes =>
    [
        new ApiRoute("/v1/agent/checks") { AllNamespaces = true }.Get(RouteRule.Filtered, ListAsync),
        new ApiRoute("/v1/agent/check/register") { AllNamespaces = true }.Put(RouteRule.Handler, RegisterAsync),
        new ApiRoute("/v1/agent/check/deregister/", "Missing check ID") { AllNamespaces = true }.Put(RouteRule.Handler, DeregisterAsync),
        new ApiRoute("/v1/agent/check/pass/", "Missing check ID") { AllNamespaces = true }
            .Put(RouteRule.Handler, c => NoteAsync(c, CheckStatus.Passing)),
        new ApiRoute("/v1/agent/check/warn/", "Missing check ID") { AllNamespaces = true }
            .Put(RouteRule.Handler, c => NoteAsync(c, CheckStatus.Warning)),
        new ApiRoute("/v1/agent/check/fail/", "Missing check ID") { AllNamespaces = true }
            .Put(RouteRule.Handler, c => NoteAsync(c, CheckStatus.Critical)),
        new ApiRoute("/v1/agent/check/update/", "Missing check ID") { AllNamespaces = true }.Put(RouteRule.Handler, UpdateAsync),
    ];

    private Task ListAsync(ApiContext context) => FilteredResponse.MapAsync(
        context,
        scope.Checks(context).Where(c => c.CheckId != LivenessChecks.NodeCheckId && c.Type != CheckKind.Sidecar && Sees(context, c)),
        c => context.KeyOf(c.Namespace, c.CheckId), CheckResponse.For(context.Sees), FilterSchemas.Check);

    /// <summary>A service's check requires read access to the service, regardless of node access.</summary>
    private static bool Sees(ApiContext context, HealthCheck check) =>
        check.ServiceName.Length > 0 ? context.Sees.Service(check.QualifiedServiceName) : context.Sees.Node(check.Node);

    private async Task RegisterAsync(ApiContext context)
    {
        var body = await context.DecodeAsync(CheckRequest.Shape);
        var check = CheckTranslator.Alone(body, state.NodeName, context.Namespace);
        if (check.CheckId == LivenessChecks.NodeCheckId)
            throw ApiException.BadRequest($"Invalid check: CheckID \"{check.CheckId}\" is reserved for the server");
        CheckTranslator.RefuseScripts([check], runScripts);
        var node = check.ServiceId.Length == 0 ? await scope.NodeToWriteAsync(context)
            : scope.Service(context, check.Namespace, body.ServiceId) is { } s && state.View.Catalog.Node(s.Node) is { } host ? host
            : throw ApiException.NotFound($"ServiceID \"{JsonValues.Shown(body.ServiceId)}\" does not exist");
        check = check with { Node = node.Name };
        if (check.Node != state.NodeName && !RemoteCheckPolicy.CanRun(check, node))
            throw ApiException.BadRequest("Invalid check: a server cannot run a script or reach a loopback address on another node");

        var register = new Register { Node = node, SkipNodeUpdate = true, Checks = [check], KeepCheckStatus = body.Status is null };
        await state.WriteAsync(context.Access, register, context.Aborted);
        await context.EmptyAsync();
    }

    private async Task DeregisterAsync(ApiContext context)
    {
        var check = await FindToWriteAsync(context);
        var deregister = new Deregister { Node = check.Node, CheckIds = [check.CheckId] };
        await state.WriteAsync(context.Access, deregister, context.Aborted, Tombstones.Add);
        await context.EmptyAsync();
    }

    private Task NoteAsync(ApiContext context, CheckStatus status) => ReportAsync(context, status, context.Query.Value("note"));

    private async Task UpdateAsync(ApiContext context)
    {
        var body = await context.DecodeAsync(CheckUpdateRequest.Shape);
        var status = CheckRequest.ParseStatus(body.Status) ?? throw ApiException.BadRequest($"Invalid check status: '{JsonValues.Shown(body.Status)}'");
        if (workloads is not null && WorkloadCaller.Of(context) is { } caller)
            await workloads.HeartbeatAsync(context, caller, status, body.Output);
        else
            await ReportAsync(context, status, body.Output);
    }

    /// <summary>Resets the TTL. Only a change is written to the log.</summary>
    private async Task ReportAsync(ApiContext context, CheckStatus status, string output)
    {
        var check = await FindToWriteAsync(context);
        if (check.Type != CheckKind.Ttl)
            throw ApiException.Failed($"CheckID \"{JsonValues.Shown(check.CheckId)}\" does not have associated TTL");
        if (workloads is not null
            && (WorkloadChecks.IsMonitored(check) || (WorkloadChecks.IsAppCheck(check) && check.Node != state.NodeName)))
        {
            await workloads.ReportAsync(check, status, output, context.Aborted);
            await context.EmptyAsync();
            return;
        }

        await ttl.RefreshAsync(check, context.Aborted);
        var shown = CheckOutput.Truncate(output, check.Definition.OutputMaxSize);
        if (check.Status != status || check.Output != shown)
        {
            var update = new CheckUpdate
            {
                Node = check.Node,
                CheckId = check.CheckId,
                Status = status,
                Output = shown,
                Cause = CheckCause.Reported,
            };
            await state.WriteAsync(context.Access, new UpdateChecks { Updates = [update] }, context.Aborted);
        }

        await context.EmptyAsync();
    }

    private async Task<HealthCheck> FindToWriteAsync(ApiContext context)
    {
        var check = await scope.FreshAsync(context, () => scope.Check(context, context.Parameter)) ??
            throw ApiException.NotFound($"Unknown check ID \"{JsonValues.Shown(context.Parameter)}\". Ensure that the check ID is passed, not the check name.");
        CatalogPermissions.RequireWrite(context.Access, check);
        return check;
    }
}
