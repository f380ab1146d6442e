using System.Text.Json;
using Konsul.Mesh.Api.Features.Catalog;
using Konsul.Mesh.Api.Features.HealthChecks;
using Konsul.Mesh.Api.Features.Workloads;
using Konsul.Mesh.Api.Http;
using Konsul.Mesh.Api.Json;
using Konsul.Mesh.Api.Replication;
using Konsul.Mesh.Model.Acl;
using Konsul.Mesh.Model.Catalog;
using Konsul.Mesh.State.Acl;

namespace Konsul.Mesh.Api.Features.Agent;

/// <summary>
/// <c>/v1/agent/health/service/*</c>: services in <see cref="AgentScope"/>. The status code gives the health, for load balancers: 200
/// passing, 429 warning, 503 critical or in maintenance, 404 unknown.
/// </summary>
public sealed class AgentHealthEndpoints(ReplicatedState state, AgentScope scope, string datacenter) : IEndpoints
{
    private const string Passing = "passing";
    private const string Critical = "critical";
    private const string Maintenance = "maintenance";

    private sealed record Verdict(string Word, ServiceInstance? Service, IReadOnlyList<HealthCheck> Checks);

    public IEnumerable<ApiRoute> Routes =>
    [
        new ApiRoute("/v1/agent/health/service/id/", "Missing serviceID") { AllNamespaces = true }
            .Get(RouteRule.Handler, ByIdAsync),
        new ApiRoute("/v1/agent/health/service/name/", "Missing service Name") { AllNamespaces = true }
            .Get(RouteRule.Read(AclResource.Service), ByNameAsync),
    ];

    private Task ByIdAsync(ApiContext context)
    {
        var id = context.Parameter;
        if (scope.Service(context, id) is not { } service)
            return RespondAsync(
                context, 404, $"ServiceId {JsonValues.Shown(id)} not found", w => Write(w, new Verdict(Critical, null, []), context.Sees));
        context.Access.Require(AclResource.Service, AclAccess.Read, service.QualifiedName);
        var verdict = Evaluate(service);
        return RespondAsync(context, CodeOf(verdict.Word), verdict.Word, w => Write(w, verdict, context.Sees));
    }

    private Task ByNameAsync(ApiContext context)
    {
        var name = context.Parameter;
        var verdicts = scope.Services(context).Where(s => s.QualifiedName == context.Qualify(name)).Select(Evaluate).ToList();
        if (verdicts.Count == 0)
            return RespondAsync(context, 404, $"ServiceName {JsonValues.Shown(name)} not found", static w =>
                w.WriteList(Array.Empty<Verdict>(), (_, _) => { }));
        var word = verdicts.Select(v => v.Word).MaxBy(CodeAndMaintenance)!;
        return RespondAsync(context, CodeOf(word), word, w => w.WriteList(verdicts, (item, v) => Write(item, v, context.Sees)));
    }

    private Verdict Evaluate(ServiceInstance service)
    {
        var checks = state.View.Catalog.ChecksOf(service.Node, service.Id).Where(c => c.CheckId != LivenessChecks.NodeCheckId).ToList();
        var word = checks.Exists(c => MaintenanceCheck.Is(CatalogName.Bare(c.Namespace, c.CheckId))) ? Maintenance
            : checks.Count == 0 ? Passing
            : CheckResponse.StatusWord(checks.Max(c => c.Status));
        return new Verdict(word, service, checks);
    }

    private static int CodeOf(string word) => word switch { Passing => 200, "warning" => 429, _ => 503 };

    private static int CodeAndMaintenance(string word) => CodeOf(word) + (word == Maintenance ? 1 : 0);

    private static Task RespondAsync(ApiContext context, int status, string reason, Action<Utf8JsonWriter> write)
    {
        context.Http.Response.Headers["X-Consul-Reason"] = new string([.. reason.Where(c => c is >= ' ' and <= '~')]);
        return context.Query.Value("format") == "text" || context.Http.Request.Headers.Accept.ToString().StartsWith("text/plain", StringComparison.OrdinalIgnoreCase)
            ? context.TextAsync(status, reason)
            : context.JsonAsync(write, status);
    }

    private void Write(Utf8JsonWriter w, Verdict verdict, AclFilter sees)
    {
        w.WriteStartObject();
        w.WriteString("AggregatedStatus", verdict.Word);
        w.WritePropertyName("Service");
        if (verdict.Service is { } service)
            ServiceResponse.WriteAgent(w, service, datacenter);
        else
            w.WriteNullValue();
        w.WritePropertyName("Checks");
        w.WriteList(verdict.Checks, CheckResponse.For(sees));
        w.WriteEndObject();
    }
}
