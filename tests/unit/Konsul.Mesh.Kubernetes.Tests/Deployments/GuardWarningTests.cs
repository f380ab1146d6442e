using System.Text.Json.Nodes;
using k8s.Models;
using Konsul.Mesh.Injection;
using Konsul.Mesh.Kubernetes.Deployments;
using Konsul.Mesh.Kubernetes.Platforms;
using Konsul.Mesh.Kubernetes.Tests.Catalog;
using Konsul.Mesh.Kubernetes.Webhooks;
using Konsul.Mesh.TestKit;

namespace Konsul.Mesh.Kubernetes.Tests.Deployments;

public sealed class GuardWarningTests : IDisposable
{
    private readonly GuardHarness _mesh = new();

    public void Dispose() => _mesh.Dispose();

    [Theory]
    [InlineData("Deployment", "2m", Servers.Up, null)]
    [InlineData("Deployment", "2m", Servers.Down, null)]
    [InlineData("Deployment", "10m", Servers.Up, "raise spec.progressDeadlineSeconds")]
    [InlineData("StatefulSet", "soon", Servers.Up, "no effect on a StatefulSet")]
    public async Task Validate_Workload_IsAllowedWithItsWarning(string kind, string guard, Servers state, string? expected)
    {
        _mesh.Servers.State = state;

        var result = await ValidateAsync(kind, guard);

        Assert.True(result.IsAllowed);
        Assert.Equal(expected is null ? 0 : 1, result.Warnings.Count);
        Assert.All(result.Warnings, warning => Assert.Contains(expected!, warning, StringComparison.Ordinal));
    }

    [Theory]
    [InlineData(null, false)]
    [InlineData("2m", false)]
    [InlineData("soon", true)]
    public async Task Validate_InvalidValue_IsRefusedUnlessItWasThere(string? earlier, bool isAllowed)
    {
        var result = await ValidateAsync("Deployment", "soon", earlier);

        Assert.Equal(isAllowed, result.IsAllowed);
        Assert.EndsWith("not \"soon\"", result.Message ?? Assert.Single(result.Warnings), StringComparison.Ordinal);
    }

    [Fact]
    public async Task Validate_OtherKind_IsPassedOn() =>
        Assert.Equal("passed on", (await ValidateAsync("ServiceRouter", "2m", group: "konsul.io")).Message);

    [Fact]
    public async Task Audit_SoundDeployment_HasNoEvent()
    {
        await _mesh.NewAudit().AuditAsync(GuardHarness.Replica("api-v1-a"), CancellationToken.None);

        Assert.Empty(_mesh.Events);
    }

    [Theory]
    [InlineData("unmeshed", "GuardIgnored Deployment/api", "Version api-v1: konsul.io/guard has no effect on pods outside the mesh")]
    [InlineData("unselected", "GuardIgnored Deployment/api", "no Service selects")]
    [InlineData("stateful", "GuardIgnored StatefulSet/db", "no effect on a StatefulSet")]
    [InlineData("bare", "GuardIgnored Pod/api-v1-a", "no effect on a pod without a Deployment")]
    [InlineData("recreate", "GuardLimited Deployment/api", "strategy Recreate")]
    [InlineData("published", "GuardLimited Deployment/api", "Service api has publishNotReadyAddresses")]
    public async Task Audit_GuardThatCannotWork_WarnsOnceOnTheWorkload(string flaw, string place, string expected)
    {
        var (pod, audit) = (GuardHarness.Replica("api-v1-a"), _mesh.NewAudit());
        Action spoil = flaw switch
        {
            "unmeshed" => () => pod.Spec.InitContainers = null,
            "unselected" => () => pod.SetLabel("app", "other"),
            "stateful" => () => pod.Metadata.OwnerReferences = [new() { Kind = "StatefulSet", Name = "db", Controller = true }],
            "bare" => () => pod.Metadata.OwnerReferences = null,
            "recreate" => () => _mesh.Api.Deployment!["spec"]!["strategy"] = new JsonObject { ["type"] = "Recreate" },
            _ => () => _mesh.Cache.Services.Get("prod", "api")!.Spec.PublishNotReadyAddresses = true,
        };
        spoil();

        await audit.AuditAsync(pod, CancellationToken.None);
        await audit.AuditAsync(pod, CancellationToken.None);

        Assert.Equal([$"Warning {place}"], _mesh.EventLines);
        Assert.Contains(expected, _mesh.Events.Single().Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Check_NamesAStrategyThatDefeatsTheGuard_UntilItIsCorrected()
    {
        var checker = new GuardChecker(_mesh.Cache, _mesh.Deployments, _mesh.Time);
        await _mesh.CreateAsync("api-v1-a");
        await _mesh.CreateAsync("api-v1-b");
        Assert.Empty(await checker.RunAsync(CancellationToken.None));

        _mesh.Api.Deployment!["spec"]!["strategy"] = new JsonObject { ["type"] = "Recreate" };
        _mesh.Time.Advance(GuardChecker.RereadInterval);
        var finding = Assert.Single(await checker.RunAsync(CancellationToken.None));
        _mesh.Api.Deployment["spec"]!.AsObject().Remove("strategy");

        Assert.Equal(("Deployment prod/api", "prod"), (finding.Subject, finding.Namespace));
        Assert.Contains("strategy Recreate", finding.Message, StringComparison.Ordinal);
        Assert.Empty(await checker.RunAsync(CancellationToken.None));
    }

    [Fact]
    public async Task Audit_PodBeforeItsService_IsJudgedOnlyOnceItsContainersAreReady()
    {
        using var term = new CancellationTokenSource();
        var running = _mesh.NewAudit().RunAsync(term.Token);
        var starting = GuardHarness.Replica("web-v1-a");
        starting.SetLabel("app", "web");
        starting.Status.Conditions = [];

        _mesh.Cache.Pods.Upsert(starting);
        _mesh.Cache.Pods.Upsert(GuardHarness.Replica("api-v1-a").Annotated(Annotations.Status, null));
        await Eventually.TrueAsync(() => !_mesh.Events.IsEmpty, () => "no event");
        await term.CancelAsync();
        await running;

        Assert.Equal(["Warning GuardIgnored Deployment/api"], _mesh.EventLines);
    }

    private Task<AdmissionResult> ValidateAsync(string kind, string guard, string? earlier = null, string group = "apps")
    {
        var request = new AdmissionRequest("UPDATE", group, kind, "prod", "api", Workload(guard), Workload(earlier), DryRun: false);
        return new WorkloadValidator(new Refuser()).ValidateAsync(request, CancellationToken.None);

        JsonObject Workload(string? value) => new()
        {
            ["kind"] = kind,
            ["spec"] = new JsonObject { ["template"] = GuardHarness.JsonOf(GuardHarness.Replica("api-v1-a", value)) },
        };
    }

    private sealed class Refuser : IAdmissionValidator
    {
        public Task<AdmissionResult> ValidateAsync(AdmissionRequest request, CancellationToken cancellation) =>
            Task.FromResult(AdmissionResult.Denied("passed on"));
    }
}
