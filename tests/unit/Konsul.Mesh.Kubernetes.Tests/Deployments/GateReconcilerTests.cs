using k8s.Models;
using Konsul.Mesh.Contracts.Rollouts;
using Konsul.Mesh.Injection;
using Konsul.Mesh.Kubernetes.Catalog;
using Konsul.Mesh.Kubernetes.Deployments;
using Konsul.Mesh.Kubernetes.Tests.Catalog;

namespace Konsul.Mesh.Kubernetes.Tests.Deployments;

/// <summary>Each test begins with api-v1 serving, and one held pod of api-v2.</summary>
public sealed class GateReconcilerTests : IAsyncLifetime
{
    private const string Old = "api-v1-a";
    private const string New = "api-v2-a";
    private readonly GuardHarness _mesh = new();

    public async ValueTask InitializeAsync()
    {
        await _mesh.CreateAsync(Old);
        Assert.True(await _mesh.CreateAsync(New));
    }

    public ValueTask DisposeAsync()
    {
        _mesh.Dispose();
        return ValueTask.CompletedTask;
    }

    [Fact]
    public async Task PassedTrial_OpensOnlyTheGateAndTellsTheDeployment()
    {
        await _mesh.ReconcileAsync();
        Assert.Equal("False Waiting", _mesh.GateOf(New));
        await ReportAsync(VersionState.Trial, Rollout(RolloutStatusName.Running));
        Assert.Equal("False Trial", _mesh.GateOf(New));
        Assert.Empty(_mesh.Events);

        await ReportAsync(VersionState.Released, Rollout(RolloutStatusName.Passed));

        Assert.Equal("True Released", _mesh.GateOf(New));
        Assert.Equal(["Normal VersionReleased Pod/api-v2-a", "Normal VersionReleased Deployment/api"], _mesh.EventLines);
        Assert.Equal(("apps/v1", "uid-deployment"), (_mesh.Events.Last().ApiVersion, _mesh.Events.Last().Uid));
        var patched = _mesh.Api.Patches.Select(patch => Assert.Single(patch.ObjectsAt("status", "conditions")).TextAt("type"));
        Assert.Equal([GuardAnnotation.Key, GuardAnnotation.Key, GuardAnnotation.Key], patched);
        Assert.False(await _mesh.ReconcileAsync());
        Assert.False(await _mesh.CreateAsync("api-v2-b"));
    }

    [Fact]
    public async Task Trial_IsWrittenOncePerStep()
    {
        foreach (var second in Enumerable.Range(0, 20))
        {
            var rollout = Rollout(RolloutStatusName.Running, Finding("prod/web", isRegression: false));
            await ReportAsync(VersionState.Trial, rollout with { ElapsedSeconds = second, Calls = 30 * second });
        }

        Assert.Equal(2, _mesh.Api.Patches.Count);
        Assert.Equal(
            "Version api-v2 is on trial: rollout r1 has run for 12 of 120 s. It has observed 360 calls. Calls from prod/web: 20% failed.",
            _mesh.MessageOf(New));
    }

    [Theory]
    [InlineData("prod/web", "Calls from prod/web: 20% failed.")]
    [InlineData("bank/teller", "Of the calls from another namespace to prod/api, 20% failed.")]
    public async Task Rejection_ShowsTheEvidenceThatTheNamespaceMayRead(string caller, string evidence)
    {
        await ReportAsync(VersionState.Trial, Rollout(RolloutStatusName.Running, Finding(caller, isRegression: false)));
        Assert.DoesNotContain("bank", _mesh.MessageOf(New), StringComparison.Ordinal);

        await ReportAsync(VersionState.Rejected, Rollout(RolloutStatusName.Reverted, Finding(caller)));

        Assert.Equal("False Rejected", _mesh.GateOf(New));
        Assert.Contains($"rollout r1 found a regression. {evidence} Its pods", _mesh.MessageOf(New), StringComparison.Ordinal);
        Assert.Equal(["Warning VersionRejected Pod/api-v2-a", "Warning VersionRejected Deployment/api"], _mesh.EventLines);
        Assert.All(_mesh.Events, posted => Assert.Equal(_mesh.MessageOf(New), posted.Message));
    }

    [Theory]
    [InlineData(VersionState.Released, "True NotJudged", "VersionNotJudged")]
    [InlineData(VersionState.Rejected, "False Rejected", "VersionRejected")]
    public async Task InconclusiveTrial_WarnsWithItsReason(string state, string gate, string reason)
    {
        await ReportAsync(state, Rollout(RolloutStatusName.Inconclusive) with { Reason = "There were 3 calls." });

        Assert.Equal(gate, _mesh.GateOf(New));
        Assert.Contains("There were 3 calls.", _mesh.MessageOf(New), StringComparison.Ordinal);
        Assert.Contains($"Warning {reason} Deployment/api", _mesh.EventLines);
    }

    [Fact]
    public async Task ServersWithoutAnAnswer_KeepTheGateClosed()
    {
        _mesh.Servers.State = Servers.Down;

        await _mesh.ReconcileAsync();

        Assert.Equal("False ServersUnavailable", _mesh.GateOf(New));
        Assert.DoesNotContain("Warning VersionNotJudged Deployment/api", _mesh.EventLines);
    }

    [Fact]
    public async Task RestartedController_KeepsARejectionThroughAnOutageAndRepeatsNothing()
    {
        await ReportAsync(VersionState.Rejected, Rollout(RolloutStatusName.Reverted, Finding("prod/web")));
        _mesh.Reconciler = _mesh.NewReconciler();

        await _mesh.ReconcileAsync();
        _mesh.Servers.State = Servers.Down;
        await _mesh.ReconcileAsync();

        Assert.Equal((1, 2), (_mesh.Api.Patches.Count, _mesh.Events.Count));
        _mesh.Servers.State = Servers.Up;
        await ReportAsync(VersionState.Released, Rollout(RolloutStatusName.Promoted));
        Assert.Equal("True Released", _mesh.GateOf(New));
    }

    [Fact]
    public async Task RestartAfterTheFirstGateOpened_OpensTheOthersWithoutTheServers()
    {
        await _mesh.CreateAsync("api-v2-b");
        var late = _mesh.Pod("api-v2-b");
        await ReportAsync(VersionState.Released, Rollout(RolloutStatusName.Passed));
        _mesh.Cache.Pods.Upsert(late);
        (_mesh.Reconciler, _mesh.Servers.State) = (_mesh.NewReconciler(), Servers.Down);

        await _mesh.ReconcileAsync();

        Assert.Equal(("True Released", _mesh.MessageOf(New)), (_mesh.GateOf("api-v2-b"), _mesh.MessageOf("api-v2-b")));
    }

    [Fact]
    public async Task ReplacedOnlyOldPod_IsNotHeldAndReleasesNothing()
    {
        await ReportAsync(VersionState.Trial, Rollout(RolloutStatusName.Running));
        _mesh.Terminate(Old);
        await _mesh.ReconcileAsync();

        Assert.False(await _mesh.CreateAsync("api-v1-b"));
        _mesh.Api.Update("api-v1-b", pod => pod.Status.Conditions = []);
        await _mesh.ReconcileAsync();

        Assert.Equal("False Trial", _mesh.GateOf(New));
    }

    /// <summary>An ungated pod of the version on trial would release it.</summary>
    [Fact]
    public async Task DrainOfBothVersions_KeepsTheNewOneHeld()
    {
        _mesh.Terminate(Old);
        _mesh.Terminate(New);

        Assert.False(await _mesh.CreateAsync("api-v1-b"));
        _mesh.Api.Update("api-v1-b", pod => pod.Status.Conditions = []);
        Assert.True(await _mesh.CreateAsync("api-v2-b"));
    }

    [Fact]
    public async Task NoOtherPodWanted_OpensTheNewestVersionWithoutTheServers()
    {
        await _mesh.CreateAsync("api-v3-a");
        _mesh.Servers.State = Servers.Down;
        _mesh.Terminate(Old);
        _mesh.Api.ReplicaSets["api-v1"] = 0;

        await _mesh.ReconcileAsync();
        await _mesh.ReconcileAsync();

        Assert.Equal(("False ServersUnavailable", "True LastResort"), (_mesh.GateOf(New), _mesh.GateOf("api-v3-a")));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task RejectedVersion_StaysClosed_WhileTheOldPodsCanReturn(bool mayRead)
    {
        await ReportAsync(VersionState.Rejected, Rollout(RolloutStatusName.Reverted));
        _mesh.Servers.SetLastResort(true);
        _mesh.Cache.Pods.Remove(_mesh.Pod(Old));
        _mesh.Api.Deployment = mayRead ? _mesh.Api.Deployment : null;

        _mesh.Time.Advance(TimeSpan.FromHours(1));
        await _mesh.ReconcileAsync();

        Assert.Equal("False Rejected", _mesh.GateOf(New));
    }

    [Fact]
    public async Task RejectedVersion_ThatIsScaledToZeroAndBack_ServesAsTheLastResortUntilAnOldPodIsReady()
    {
        await ReportAsync(VersionState.Rejected, Rollout(RolloutStatusName.Reverted, Finding("prod/web")));
        Array.ForEach([Old, New], name => _mesh.Cache.Pods.Remove(_mesh.Pod(name)));
        _mesh.Api.ReplicaSets["api-v1"] = 0;
        _mesh.Events.Clear();

        Assert.True(await _mesh.CreateAsync(New));
        _mesh.Servers.SetLastResort(true);
        await _mesh.ReconcileAsync();
        Assert.Equal("True LastResort", _mesh.GateOf(New));
        Assert.StartsWith("Version api-v2 was rejected, but serves as the last resort", _mesh.MessageOf(New), StringComparison.Ordinal);

        // A rollback.
        _mesh.Servers.Set("api-v1", VersionState.Released);
        _mesh.Api.ReplicaSets["api-v1"] = 1;
        Assert.False(await _mesh.CreateAsync(Old));
        _mesh.Api.Update(Old, pod => pod.Condition("Ready")!.Status = "False");
        await _mesh.ReconcileAsync();
        _mesh.Servers.State = Servers.Down;
        await _mesh.ReconcileAsync();
        Assert.Equal(["Warning VersionLastResort Pod/api-v2-a", "Warning VersionLastResort Deployment/api"], _mesh.EventLines);

        _mesh.Servers.State = Servers.Up;
        _mesh.Api.Update(Old, pod => pod.Condition("Ready")!.Status = "True");
        await _mesh.ReconcileAsync();
        Assert.Equal("False Rejected", _mesh.GateOf(New));
    }

    [Fact]
    public async Task RejectedVersion_StaysClosed_WhileAnotherDeploymentServesItsCalls()
    {
        await ReportAsync(VersionState.Rejected, Rollout(RolloutStatusName.Reverted));
        _mesh.Servers.SetLastResort(false);
        _mesh.Terminate(Old);
        _mesh.Api.ReplicaSets["api-v1"] = 0;

        await _mesh.ReconcileAsync();

        Assert.Equal("False Rejected", _mesh.GateOf(New));
    }

    [Fact]
    public async Task Rejection_OutlastsADeletedServiceAndAPodWithoutAGate()
    {
        await ReportAsync(VersionState.Rejected, Rollout(RolloutStatusName.Reverted) with { Reason = "It restarted." });

        _mesh.Cache.Services.Remove(ClusterObjects.Service());
        await _mesh.ReconcileAsync();
        _mesh.Cache.Pods.Upsert(GuardHarness.Replica("api-v2-b"));
        await _mesh.ReconcileAsync();

        Assert.Equal("False Rejected", _mesh.GateOf(New));
        Assert.Matches("It restarted.*konsulctl rollout retry prod/api --service-version api-v2$", _mesh.MessageOf(New));
    }

    [Fact]
    public async Task SecondReleaseDuringATrial_IsJudgedAlone()
    {
        Assert.True(await _mesh.CreateAsync("api-v3-a"));
        _mesh.Servers.Set("api-v3", VersionState.Released, Rollout(RolloutStatusName.Passed));

        await ReportAsync(VersionState.Waiting, Rollout(RolloutStatusName.Superseded) with { Reason = "A newer version took over." });

        Assert.Equal(("False Waiting", "True Released"), (_mesh.GateOf(New), _mesh.GateOf("api-v3-a")));
        Assert.EndsWith("A newer version took over.", _mesh.MessageOf(New), StringComparison.Ordinal);
    }

    [Fact]
    public async Task DeletedService_OpensTheGate()
    {
        _mesh.Cache.Services.Remove(ClusterObjects.Service());

        await _mesh.ReconcileAsync();

        Assert.Equal("True NotJudged", _mesh.GateOf(New));
    }

    [Fact]
    public async Task CopyOfAHeldPod_IsOpenedAndReleasesNothing()
    {
        var copy = GuardHarness.Held(ClusterObjects.Pod("copy"));
        _mesh.Cache.Pods.Upsert(copy);

        await _mesh.Reconciler.ReconcileAsync(GateReconciler.Workload.Of(copy), CancellationToken.None);
        await _mesh.ReconcileAsync();

        Assert.Equal(("True NotJudged", "False Waiting"), (_mesh.GateOf("copy"), _mesh.GateOf(New)));
    }

    [Fact]
    public async Task UnreadableDeployment_CostsOnlyItsEvent()
    {
        _mesh.Api.Deployment = null;

        await ReportAsync(VersionState.Released, null);

        Assert.Equal("True Released", _mesh.GateOf(New));
        Assert.Equal(["Normal VersionReleased Pod/api-v2-a"], _mesh.EventLines);
    }

    [Theory]
    [InlineData(nameof(GateReason.Trial), "0")]
    [InlineData(nameof(GateReason.Released), null)]
    public void Patch_ClosesOnlyThePodThatWasSeen(string reason, string? version)
    {
        var patch = new GateCondition(Enum.Parse<GateReason>(reason), "").ToPatch(_mesh.Pod(New), _mesh.Time.GetUtcNow());

        Assert.Equal((_mesh.Pod(New).Uid(), version), (patch.TextAt("metadata", "uid"), patch.TextAt("metadata", "resourceVersion")));
    }

    [Fact]
    public async Task Run_FindsTheGatesOfEarlierTermsAndPollsOnlyWhileOneIsClosed()
    {
        using var term = new CancellationTokenSource();
        var running = _mesh.Reconciler.RunAsync(term.Token);
        await PollUntilAsync(New, "False Waiting");
        _mesh.Servers.Set("api-v2", VersionState.Released);
        await PollUntilAsync(New, "True Released");

        var queries = _mesh.Servers.Queries;
        for (var poll = 0; poll < 5; poll++)
            await _mesh.Time.FireAsync(GateReconciler.PollInterval);
        Assert.Equal(queries, _mesh.Servers.Queries);

        await _mesh.CreateAsync("api-v3-a");
        await PollUntilAsync("api-v3-a", "False Waiting");
        await term.CancelAsync();
        await running;

        Task PollUntilAsync(string pod, string gate) =>
            _mesh.Time.AdvanceUntilAsync(gate, GateReconciler.PollInterval, () => _mesh.GateOf(pod) == gate);
    }

    private static RolloutReport Rollout(string status, params RolloutEvidence[] evidence) =>
        new() { Id = "r1", Status = status, DurationSeconds = 120, Evidence = evidence };

    private static RolloutEvidence Finding(string caller, bool isRegression = true) => new()
    {
        Source = caller,
        Destination = "prod/api",
        Metric = "errors",
        Regressed = isRegression,
        Figures = "20% failed",
        Message = $"Calls from {caller}: 20% failed.",
    };

    private Task<bool> ReportAsync(string state, RolloutReport? rollout)
    {
        _mesh.Servers.Set("api-v2", state, rollout);
        return _mesh.ReconcileAsync();
    }
}
