using System.Collections.Concurrent;
using System.Net;
using System.Text.Json;
using System.Text.Json.Nodes;
using k8s;
using k8s.Models;
using Konsul.Mesh.Injection;
using Konsul.Mesh.Kubernetes.Platforms;
using Konsul.Mesh.Kubernetes.Runtime;
using Konsul.Mesh.Model.Platforms;
using Konsul.Mesh.Telemetry.Conditions;
using Konsul.Mesh.Telemetry.Metrics;
using Konsul.Mesh.TestKit;
using Microsoft.Extensions.Logging.Abstractions;
using static Konsul.Mesh.Kubernetes.Tests.Catalog.ClusterObjects;

namespace Konsul.Mesh.Kubernetes.Tests.Platforms;

public sealed class PlatformInspectorTests : IDisposable
{
    private const string Release = "konsul-system";
    private const string Probe = $"/apis/konsul.io/v1alpha1/namespaces/{Release}/servicedefaults/konsul-webhook-probe";
    private const string CallFailure = "Internal error occurred: failed calling webhook \"resources.validate.konsul.io\": ";

    private static readonly PlatformFinding Problem = new(PlatformCheck.Network, PlatformSeverity.Error, "subject", "message", "fix");

    private readonly ClusterCache _cache = new();
    private readonly ManualTimeProvider _time = new();
    private readonly ConcurrentDictionary<string, (HttpStatusCode Status, string Body)> _responses = new();
    private readonly ConcurrentQueue<(Uri Url, string Body)> _requests = new();
    private readonly k8s.Kubernetes _kubernetes;
    private readonly ServerClient _server;

    public PlatformInspectorTests()
    {
        _kubernetes = new(new KubernetesClientConfiguration { Host = "http://kubernetes.invalid" }, new Api(this));
        _server = new(new Api(this), new Uri("http://server.invalid"), () => null, TimeProvider.System);
        _responses[Probe] = (HttpStatusCode.Created, "{}");
        _responses[PlatformReport.Route] = (HttpStatusCode.OK, "true");
    }

    private static CancellationToken Cancellation => TestContext.Current.CancellationToken;

    private List<PlatformReport> Reports =>
    [
        .. _requests.Where(request => request.Url.AbsolutePath == PlatformReport.Route)
            .Select(request => JsonSerializer.Deserialize(request.Body, PlatformJson.Default.PlatformReport)!),
    ];

    public void Dispose()
    {
        _kubernetes.Dispose();
        _server.Dispose();
    }

    [Theory]
    [InlineData("kube-proxy-replacement=true bpf-lb-sock=false", true)]
    [InlineData("kube-proxy-replacement=strict", true)]
    [InlineData("bpf-lb-sock=true bpf-lb-sock-hostns-only=false", true)]
    [InlineData("kube-proxy-replacement=true bpf-lb-sock-hostns-only=true", false)]
    [InlineData("kube-proxy-replacement=false bpf-lb-sock=false", false)]
    public async Task Cilium_BalancingSocketsInPods_IsFound(string settings, bool isFound)
    {
        AddCiliumConfig("kube-system", settings);

        var findings = await Cilium().RunAsync(Cancellation);

        Assert.Equal(isFound ? ["ConfigMap kube-system/cilium-config"] : [], findings.Select(finding => finding.Subject));
    }

    [Fact]
    public async Task Cilium_Severity_FollowsWhetherTrafficIsCaptured()
    {
        AddCiliumConfig("kube-system");
        var withoutCapture = Cilium(new() { TransparentProxy = false });

        Assert.Empty(await withoutCapture.RunAsync(Cancellation));
        Assert.Equal(PlatformSeverity.Warning, Assert.Single(await Cilium().RunAsync(Cancellation)).Severity);
        _cache.Pods.Upsert(Pod());
        Assert.Equal(PlatformSeverity.Error, Assert.Single(await withoutCapture.RunAsync(Cancellation)).Severity);
    }

    [Fact]
    public async Task Cilium_ConfigMapOutsideKubeSystem_CountsOnlyBesideItsAgents()
    {
        foreach (var (ns, isOnHost) in new[] { ("cilium", true), ("tenant", false) })
        {
            var agent = Pod(ns: ns, injected: false);
            agent.SetLabel("k8s-app", "cilium");
            agent.Spec.HostNetwork = isOnHost;
            _cache.Pods.Upsert(agent);
            AddCiliumConfig(ns);
        }

        Assert.Equal("ConfigMap cilium/cilium-config", Assert.Single(await Cilium().RunAsync(Cancellation)).Subject);
    }

    [Theory]
    [InlineData(true, "cni-exclusive=true", true)]
    [InlineData(true, "cni-exclusive=false", false)]
    [InlineData(false, "cni-exclusive=true", false)]
    public async Task Cilium_RemovingOtherPlugins_IsFoundIfOursIsOn(bool usesPlugin, string settings, bool isFound)
    {
        AddCiliumConfig("kube-system", settings);

        var findings = await Cilium(new() { Cni = usesPlugin }).RunAsync(Cancellation);

        Assert.Equal(isFound ? [true] : [], findings.Select(finding => finding.Fix.Contains("cni.exclusive", StringComparison.Ordinal)));
    }

    [Theory]
    [InlineData("{'bpfEnabled': true}", null, true)]
    [InlineData("{'bpfEnabled': true, 'bpfConnectTimeLoadBalancing': 'TCP'}", null, true)]
    [InlineData("{'bpfEnabled': true, 'bpfConnectTimeLoadBalancing': 'Disabled'}", null, false)]
    [InlineData("{'bpfEnabled': true, 'bpfConnectTimeLoadBalancingEnabled': false}", null, false)]
    [InlineData("{'bpfEnabled': true}", "false", false)]
    [InlineData("{}", "true", true)]
    [InlineData("{}", null, false)]
    public async Task Calico_BalancingAtConnectTime_IsFound(string spec, string? variable, bool isFound)
    {
        var agent = Pod(ns: "calico-system", injected: false);
        agent.SetLabel("k8s-app", "calico-node");
        agent.Spec.HostNetwork = true;
        agent.Spec.Containers[0].Env = variable is null ? null : [new() { Name = "FELIX_BPFENABLED", Value = variable }];
        _cache.Pods.Upsert(agent);
        _responses["/apis/crd.projectcalico.org/v1/felixconfigurations/default"] =
            (HttpStatusCode.OK, $"{{'spec': {spec}}}".Replace('\'', '"'));

        var finding = await new CalicoChecker(_kubernetes, _cache, () => new()).RunAsync(Cancellation);

        Assert.Equal(isFound ? PlatformSeverity.Warning : null, finding?.Severity);
    }

    [Theory]
    [InlineData(500, CallFailure + "context deadline exceeded", PlatformSeverity.Error, "TCP port 9443")]
    [InlineData(500, CallFailure + "no endpoints available for service", PlatformSeverity.Error, "No controller is ready")]
    [InlineData(500, CallFailure + "x509: certificate signed by unknown authority", PlatformSeverity.Error, "caBundle")]
    [InlineData(403, "servicedefaults.konsul.io is forbidden", PlatformSeverity.Skipped, "rbac.enabled=true")]
    public async Task Webhooks_DryRunFails_NamesTheFix(int status, string message, PlatformSeverity severity, string fix)
    {
        FailProbe((HttpStatusCode)status, message);

        var finding = await new WebhookProbe(_kubernetes, Release, 9443).RunAsync(Cancellation);

        Assert.Equal((severity, message), (finding!.Severity, finding.Evidence));
        Assert.Contains(fix, finding.Fix, StringComparison.Ordinal);
        Assert.Contains("dryRun=All", Assert.Single(_requests).Url.Query, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("2000/1000", 1654, true)]
    [InlineData("2000/1000", 2999, false)]
    [InlineData("2000/1000", 0, false)]
    [InlineData(null, 1654, false)]
    public void UserIds_OutsideTheRangeOfTheRelease_AreFound(string? range, int user, bool isFound)
    {
        var (ns, pod) = (Namespace(Release), Pod(ns: Release, injected: false));
        ns.SetAnnotation(IdRange.UsersAnnotation, range);
        pod.SetLabel("app.kubernetes.io/part-of", "konsul-mesh");
        pod.Spec.SecurityContext = new() { RunAsUser = user };
        _cache.Namespaces.Upsert(ns);
        _cache.Pods.Upsert(pod);

        Assert.Equal(isFound ? UserIdChecker.Fix : null, new UserIdChecker(_cache, Release).Run()?.Fix);
    }

    [Fact]
    public async Task Publish_SendsOnlyChangesAndRefreshes()
    {
        var publisher = Publisher();

        await publisher.PublishAsync([Problem], Cancellation);
        await publisher.PublishAsync([Problem with { Evidence = "another source port" }], Cancellation);
        await publisher.PublishAsync([], Cancellation);
        _time.Advance(PlatformReport.RefreshInterval);
        await publisher.PublishAsync([], Cancellation);

        Assert.Equal([1, 0, 0], Reports.Select(report => report.Findings.Count));
    }

    [Fact]
    public async Task Publish_Refused_SendsAgainUntilOneStoresIt()
    {
        var publisher = Publisher();
        _responses[PlatformReport.Route] = (HttpStatusCode.NotFound, "Invalid URL path");

        await publisher.PublishAsync([Problem], Cancellation);
        _responses[PlatformReport.Route] = (HttpStatusCode.OK, "true");
        await publisher.PublishAsync([Problem], Cancellation);
        await publisher.PublishAsync([Problem], Cancellation);

        Assert.Equal(2, Reports.Count);
    }

    [Fact]
    public async Task Publish_TooManyFindings_KeepsTheErrors()
    {
        var warnings = Enumerable.Range(0, 200).Select(n => Problem with { Subject = $"{n}", Severity = PlatformSeverity.Warning });

        await Publisher().PublishAsync(warnings.Append(Problem), Cancellation);

        var findings = Assert.Single(Reports).Findings;
        Assert.Equal((PlatformReport.MaxFindings, Problem), (findings.Count, findings[0]));
    }

    [Fact]
    public async Task Run_WebhookUnreachableAndEventsForbidden_ReportsBothAfterTheSecondProbe()
    {
        FailProbe(HttpStatusCode.InternalServerError, CallFailure);
        _responses["/api/v1/events"] = (HttpStatusCode.Forbidden, "{}");
        using var stop = new CancellationTokenSource();
        using var metrics = new MetricRegistry(_time);
        using var conditions = new ConditionRegistry(metrics, _time);
        var inspector = new PlatformInspector(_kubernetes, Publisher(), _time, NullLogger.Instance)
        {
            Webhooks = new WebhookProbe(_kubernetes, Release, 9443),
            Cilium = Cilium(),
            Calico = new CalicoChecker(_kubernetes, _cache, () => new()),
            Cni = new CniChecker(_cache.Pods, () => new()),
            UncapturedPods = new UncapturedPodChecker(_cache, () => new()),
            Gateways = new GatewayChecker(new(_cache, isEnabled: true)),
            UserIds = new UserIdChecker(_cache, Release),
            Guards = new GuardChecker(_cache, new(_kubernetes, NullLogger.Instance), _time),
            RefusedPods = new RefusedPodChecker(_cache.Pods, Release, _ => true),
            StalledResources = new StalledResourceChecker(_cache),
            Components = new ComponentChecker(conditions, _cache.Pods, Release, _time),
        };

        var running = inspector.RunAsync(stop.Token);
        await _time.AdvanceUntilAsync("a report is sent", PlatformInspector.Interval, () => Reports.Count > 0);
        await stop.CancelAsync();
        await running.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ContinueOnCapturedContext);

        var beforeReport = _requests.Select(request => request.Url.AbsolutePath).TakeWhile(path => path != PlatformReport.Route);
        Assert.Equal(2, beforeReport.Count(path => path == Probe));
        Assert.Equal(
            [(PlatformCheck.Webhooks, PlatformSeverity.Error), (PlatformCheck.Admission, PlatformSeverity.Skipped)],
            Reports[0].Findings.Select(finding => (finding.Check, finding.Severity)));
    }

    private CiliumChecker Cilium(InjectorConfig? config = null) => new(_kubernetes, _cache, () => config ?? new());

    private ReportPublisher Publisher() => new(_server, "west", _time, NullLogger.Instance);

    private void FailProbe(HttpStatusCode status, string message) =>
        _responses[Probe] = (status, new JsonObject { ["message"] = message }.ToJsonString());

    /// <param name="settings">KEY=VALUE, separated by spaces.</param>
    private void AddCiliumConfig(string ns, string settings = "kube-proxy-replacement=true")
    {
        var data = settings.Split(' ').Select(setting => setting.Split('=')).ToDictionary(pair => pair[0], pair => pair[1]);
        var body = KubernetesJson.Serialize(new V1ConfigMap { Data = data });
        _responses[$"/api/v1/namespaces/{ns}/configmaps/cilium-config"] = (HttpStatusCode.OK, body);
    }

    /// <summary>Records requests, and responds by path.</summary>
    private sealed class Api(PlatformInspectorTests test) : DelegatingHandler
    {
        protected override async Task<HttpResponseMessage> SendAsync(HttpRequestMessage request, CancellationToken cancellationToken)
        {
            var sent = request.Content is null ? "" : await request.Content.ReadAsStringAsync(cancellationToken);
            test._requests.Enqueue((request.RequestUri!, sent));
            var (status, body) = test._responses.GetValueOrDefault(request.RequestUri!.AbsolutePath, (HttpStatusCode.NotFound, ""));
            return new(status) { Content = new StringContent(body), RequestMessage = request };
        }
    }
}
