using System.Net;
using System.Text.Json;
using System.Text.Json.Nodes;
using k8s.Models;
using Konsul.Mesh.Contracts;
using Konsul.Mesh.Contracts.Rollouts;
using Konsul.Mesh.Injection;
using Konsul.Mesh.Kubernetes.Catalog;
using Konsul.Mesh.Kubernetes.Resources;
using Konsul.Mesh.Kubernetes.Rollouts;
using Konsul.Mesh.Kubernetes.Tests.Resources;

using static Konsul.Mesh.Kubernetes.Tests.Resources.ResourceHarness;

namespace Konsul.Mesh.Kubernetes.Tests.Rollouts;

/// <summary>The cases that need no rollout. The server's tests have the others.</summary>
public sealed class GuardTests
{
    private readonly ResourceHarness _mesh = new();

    [Theory]
    [InlineData("yes", HttpStatusCode.NotFound, "", "InvalidAnnotation")]
    public async Task Apply_CannotBeGuarded_WritesNothingUntilTheAnnotationIsRemoved(
        string guard, HttpStatusCode status, string text, string reason)
    {
        _mesh.Server.MeshResponse = (status, text);
        _mesh.Apply("ServiceResolver", "api", "{connectTimeout: 1s}");
        await _mesh.SettleAsync();
        var resource = _mesh.Apply("ServiceResolver", "api", "{connectTimeout: 2s}", guard: guard);

        Assert.Empty(await _mesh.SettleAsync());
        Assert.StartsWith(reason, Condition(resource, "Synced"), StringComparison.Ordinal);
        Assert.Equal(reason, Assert.Single(_mesh.Events.Distinct()).Reason);

        resource.Metadata.Annotations = null;
        _mesh.Time.Advance(RolloutDriver.PollInterval);
        Assert.Equal(["PUT service-resolver prod/api"], await _mesh.SettleAsync());
        Assert.Equal(("True", null), (Condition(resource, "Synced"), Condition(resource, "Guarded")));
    }

    [Theory]
    [InlineData(null, "True", true)]
    [InlineData(null, "false", true)]
    [InlineData(null, " 1m30s", true)]
    [InlineData(null, "", false)]
    [InlineData(null, "60", false)]
    [InlineData(null, "0s", false)]
    [InlineData("true", "31m", false)]
    [InlineData("yes", "yes", true)]
    public async Task Validate_Annotation_RefusesOnlyANewInvalidValue(string? old, string value, bool isAllowed)
    {
        var result = await new ResourceValidator(Release, _mesh.Gateways).ValidateAsync(
            new("UPDATE", "konsul.io", "ServiceResolver", "prod", "api", Annotated(value), Annotated(old), false), CancellationToken.None);

        Assert.Equal(isAllowed, result.IsAllowed);

        static JsonObject Annotated(string? text) =>
            new() { ["metadata"] = new JsonObject { ["annotations"] = new JsonObject { [GuardAnnotation.Key] = text } } };
    }

    [Fact]
    public async Task Apply_WhereTheAnnotationHasNoEffect_Warns()
    {
        MisplacedGuards.Watch(_mesh.Cache, ResourceKind.All.Select(kind => kind.Type), _mesh.Events.Enqueue);
        var gateway = _mesh.Apply("Gateway", "edge", "{}", guard: "true");
        _mesh.Cache.Services.Upsert(new V1Service { Metadata = gateway.Metadata });
        _mesh.Apply("HTTPRoute", "foreign", "{parentRefs: [{name: edge}]}", guard: "true");
        _mesh.Apply("ServiceResolver", "api", "{}", guard: "true");
        await _mesh.SettleAsync();

        Assert.Equal(["Gateway", "Service", "HTTPRoute"], _mesh.Events.Distinct().Where(IsIgnored).Select(e => e.Kind));

        static bool IsIgnored(SyncWarning warning) => warning.Reason == "GuardIgnored";
    }

    [Theory]
    [InlineData("prod", "prod/web", "prod/api", "errors", "prod/web")]
    [InlineData("prod", "*", "prod/api", "errors", "*")]
    [InlineData("prod", "prod/web", "*", "nack", "prod/web")]
    [InlineData("prod", "web", "prod/api", "errors", "another namespace")]
    [InlineData("prod", "prod/web@east", "prod/api", "errors", "another namespace")]
    [InlineData("prod", "bank/web", "prod/api", "nack", null)]
    [InlineData("prod", "prod/web", "bank/api", "errors", null)]
    [InlineData("default", "*", "*", "errors", null)]
    [InlineData(null, "bank/web", "prod/api", "errors", "bank/web")]
    public void Translate_Evidence_NamesOnlyTheTenantsServices(string? tenant, string from, string to, string metric, string? shown)
    {
        RolloutEvidence regression = new()
        {
            Source = from,
            Destination = to,
            Datacenter = "dc1",
            Metric = metric,
            Regressed = true,
            Figures = "all failed",
            Message = $"Of the calls from {from} to {to}, all failed.",
        };
        var rollout = new RolloutReport { Id = "1", Status = "reverted", Reason = "secret", Notes = ["secret"], Evidence = [regression] };

        var evidence = shown is null
            ? $"A regression ({metric}) may involve other namespaces."
            : $"Of the calls from {shown} to {to}, all failed.";
        Assert.Equal(
            $"Rollout 1 was reverted. {evidence} This generation will not be applied again.",
            RolloutTranslator.Translate(rollout, tenant, "dc1").Message);
    }

    [Theory]
    [InlineData(
        """ "Subset":"v2","Route":"GET /a","Figures":"all failed" """,
        "Of the calls from another namespace to prod/api subset v2 reported in dc2 on GET /a, all failed.")]
    [InlineData(
        """ "Message":"Calls of bank/web failed." """, "The calls from another namespace to prod/api reported in dc2 regressed (errors).")]
    public void Translate_CallerInAnotherNamespace_IsDescribedFromTheFieldsThatTheServerHas(string members, string sentence)
    {
        var json = $$"""
            {"ID":"1","Status":"reverted","Evidence":[
              {"Source":"bank/web","Destination":"prod/api","Datacenter":"dc2","Metric":"errors","Regressed":true,{{members}} }]}
            """;
        var rollout = JsonSerializer.Deserialize(json, MeshJson.Default.RolloutReport)!;

        Assert.Equal(
            $"Rollout 1 was reverted. {sentence} This generation will not be applied again.",
            RolloutTranslator.Translate(rollout, "prod", "dc1").Message);
    }

    [Fact]
    public void RevisionName_LongResourceName_KeepsTheGeneration() =>
        Assert.Equal("Mesh/prod/".PadRight(125, 'a') + "@12", RevisionNames.Of("Mesh prod/".PadRight(260, 'a'), 12));
}
