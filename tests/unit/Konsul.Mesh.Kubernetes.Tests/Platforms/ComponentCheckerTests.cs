using k8s.Models;
using Konsul.Mesh.Kubernetes.Platforms;
using Konsul.Mesh.Kubernetes.Runtime;
using Konsul.Mesh.Kubernetes.Tests.Catalog;
using Konsul.Mesh.Model.Platforms;
using Konsul.Mesh.Telemetry.Conditions;
using Konsul.Mesh.Telemetry.Metrics;
using Konsul.Mesh.TestKit;
using Microsoft.Extensions.Logging.Abstractions;

namespace Konsul.Mesh.Kubernetes.Tests.Platforms;

public sealed class ComponentCheckerTests : IDisposable
{
    private const string Release = "konsul-system";

    private readonly ManualTimeProvider _time = new();
    private readonly ResourceCache<V1Pod> _pods = new();
    private readonly MetricRegistry _metrics;
    private readonly ConditionRegistry _conditions;

    public ComponentCheckerTests()
    {
        _metrics = new(_time);
        _conditions = new(_metrics, _time);
    }

    public void Dispose()
    {
        _conditions.Dispose();
        _metrics.Dispose();
    }

    [Theory]
    [InlineData(Release, false, 120, true)]
    [InlineData(Release, false, 20, false)]
    [InlineData(Release, true, 120, false)]
    [InlineData("tenant", false, 120, false)]
    public void Run_SecretsPodOfTheReleaseStaysUnready_NamesIt(string ns, bool isReady, int ageSeconds, bool isNamed)
    {
        var pod = ClusterObjects.Pod("konsul-secrets-0", ns: ns, ready: isReady, injected: false);
        pod.SetLabel("app.kubernetes.io/name", "konsul-secrets");
        pod.Metadata.CreationTimestamp = _time.GetUtcNow().UtcDateTime.AddSeconds(-ageSeconds);
        _pods.Upsert(pod);

        Assert.Equal(isNamed ? ["konsul-secrets"] : [], Run().Select(finding => finding.Subject));
    }

    [Fact]
    public void Run_ConditionOfTheController_IsReportedOnceItHasLasted()
    {
        var condition = new Condition(NullLogger.Instance, "catalog-sync", "Fix it.") { IsError = true };
        _conditions.Apply(new(condition, "403 from the servers", IsAttempt: false));
        Assert.Empty(Run());

        _time.Advance(ConditionRegistry.Grace);

        var finding = Assert.Single(Run());
        Assert.Equal(("konsul-controller", PlatformSeverity.Error, "Fix it."), (finding.Subject, finding.Severity, finding.Fix));
    }

    private IEnumerable<PlatformFinding> Run() => new ComponentChecker(_conditions, _pods, Release, _time).Run();
}
