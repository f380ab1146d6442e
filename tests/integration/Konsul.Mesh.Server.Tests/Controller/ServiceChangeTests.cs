using System.Collections.Concurrent;
using System.Net;
using System.Text.Json.Nodes;
using k8s.Models;
using Konsul.Mesh.Injection;
using Konsul.Mesh.Kubernetes.Catalog;
using Konsul.Mesh.Kubernetes.Runtime;
using Konsul.Mesh.Server.Tests.Functional;
using Konsul.Mesh.TestKit;
using Microsoft.Extensions.Logging.Abstractions;
using static Konsul.Mesh.Kubernetes.Tests.Catalog.ClusterObjects;

namespace Konsul.Mesh.Server.Tests.Controller;

/// <summary>What a server holds and reports while konsul-controller follows the edits of a Service.</summary>
public sealed class ServiceChangeTests : IAsyncLifetime
{
    private const string TwoPorts = "http:80:8080 admin:81:8081";

    private readonly ClusterCache _cache = new();
    private readonly ManualTimeProvider _time = new();
    private readonly MeshedNamespaces _meshed;
    private readonly ObservedWrites _writes = new();
    private CancellationTokenSource _term = new();
    private Task _running = Task.CompletedTask;
    private TestServer _server = null!;
    private ServerClient _client = null!;

    public ServiceChangeTests()
    {
        _meshed = new MeshedNamespaces(_cache);
        _cache.Services.Transform = DefaultPort.Inherit;
        _cache.Namespaces.Upsert(Namespace());
        _cache.Pods.Upsert(Pod());
    }

    private IReconciler Controller => field ??= new DefaultPortRecovery(_cache, _meshed, _client, _time, NullLogger.Instance)
    {
        Writers =
        [
            new CatalogSync(_cache, _meshed, _client, _ => { }, _time, NullLogger.Instance),
            new VirtualIpSync(_cache, _meshed, _client, _ => { }, _time, NullLogger.Instance),
        ],
    };

    public async ValueTask InitializeAsync()
    {
        _server = await TestServer.StartAsync();
        _client = new ServerClient(_writes, _server.Client.BaseAddress!, () => "", TimeProvider.System);
    }

    public async ValueTask DisposeAsync()
    {
        await _term.CancelAsync();
        await _running;
        _term.Dispose();
        _client.Dispose();
        await _server.DisposeAsync();
    }

    [Theory]
    [InlineData("http:80:8080 ops:81:8081", "80:api:8080 81:api_ops:8081", false)]
    [InlineData("http:80:8080 ops:81:8081", "80:api:8080 81:api_ops:8081", true)]
    [InlineData("web:80:8080 admin:81:8081", "80:api:8080 81:api_admin:8081", false)]
    [InlineData("admin:80:8080 http:81:8081", "80:api_admin:8080 81:api:8081", false)]
    [InlineData("admin:80:8080 http:81:8081", "80:api_admin:8080 81:api:8081", true)]
    [InlineData("http:81:8080 admin:80:8081", "80:api_admin:8081 81:api:8080", false)]
    [InlineData("http:80:8080 ops:81:8082 admin:82:8081", "80:api:8080 81:api_ops:8082 82:api_admin:8081", false)]
    public async Task Ports_WhenEdited_LeadToTheirOldOrNewTargetAfterEveryWrite(string ports, string expected, bool changesLeader)
    {
        _cache.Services.Upsert(WithPorts(TwoPorts));
        Lead();
        await UntilAsync(PortsAsync, "80:api:8080 81:api_admin:8081");
        var seen = new ConcurrentQueue<string>();
        _writes.After = async () => seen.Enqueue(await PortsAsync());

        if (changesLeader)
            await ResignAsync();
        _cache.Services.Upsert(WithPorts(ports));
        if (changesLeader)
            Lead();

        await UntilAsync(PortsAsync, expected);
        var names = expected.Split(' ').Select(port => port.Split(':')[1]).Order(StringComparer.Ordinal);
        await UntilAsync(NamesAsync, string.Join(' ', names));
        foreach (var number in (string[])["80", "81"])
        {
            string?[] valid = [TargetOf(TwoPorts, number, field: 1), TargetOf(ports, number, field: 1)];
            Assert.All(seen, state => Assert.Contains(TargetOf(state, number, field: 0), valid));
        }

        static string? TargetOf(string list, string number, int field) =>
            list.Split(' ').Select(port => port.Split(':')).FirstOrDefault(port => port[field] == number)?[2];
    }

    [Fact]
    public async Task Rename_UntilTheRoutesAreWritten_KeepsTheAddressWithTheOldName()
    {
        var routes = _cache.Writes.Join();
        var asked = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        routes.Wake = () => asked.TrySetResult();
        _cache.Services.Upsert(WithPorts(TwoPorts));
        Lead();
        await UntilAsync(PortsAsync, "80:api:8080 81:api_admin:8081");

        _cache.Services.Upsert(WithPorts("http:80:8080 ops:81:8081"));
        await asked.Task.WaitAsync(Eventually.DefaultTimeout);
        await UntilAsync(NamesAsync, "api api_admin api_ops");
        _time.Advance(TimeSpan.FromMinutes(1));
        Assert.Equal("80:api:8080 81:api_admin:8081", await PortsAsync());

        routes.BeginPass();
        routes.EndPass();
        await UntilAsync(PortsAsync, "80:api:8080 81:api_ops:8081");
    }

    [Theory]
    [InlineData(false, "api-0.prod:critical")]
    [InlineData(true, "next.prod:passing")]
    public async Task Selector_WhenItMoves_LeavesTheOldPodAsCriticalOnlyIfTheNewOneHasNoSidecar(bool isMeshed, string expected)
    {
        _cache.Pods.Upsert(Pod("next", "next", ip: "10.1.0.6", injected: isMeshed));
        _cache.Services.Upsert(Service("front"));
        Lead();
        await UntilAsync(SidecarsAsync, "api-0.prod:passing");

        _cache.Services.Upsert(Service("front", "next"));

        await Eventually.HoldsAsync(expected, async () => await SidecarsAsync() is var now && now == expected ? null : now);
        Assert.DoesNotContain("fail a health check", (await _server.GetAsync("/v1/mesh/check")).Text, StringComparison.Ordinal);
        await UntilAsync(SidecarsAsync, isMeshed ? expected : "");

        async Task<string> SidecarsAsync() => string.Join(' ', (await ListAsync("/v1/health/connect/front?ns=prod"))
            .Select(entry => $"{entry["Node"]!["Node"]}:{entry["Checks"]![0]!["Status"]}"));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Reports_OfAPodThatOnlySharesTheAccount_CountItAsFailingOnlyIfItIsNotReady(bool isReady)
    {
        _cache.Pods.Upsert(Pod("worker", "worker", ip: "10.1.0.6", ready: isReady).Annotated(Annotations.ServiceName, "api"));
        _cache.Services.Upsert(Service());
        Lead();
        await UntilAsync(HealthAsync, "api-0.prod:passing worker.prod:critical");

        var check = (await _server.GetAsync("/v1/mesh/check")).Text;
        var metrics = (await _server.GetAsync("/metrics")).Text;
        var map = JsonNode.Parse((await _server.GetAsync("/v1/mesh/traffic/map?ns=prod")).Text)!;

        Assert.Equal(!isReady, check.Contains("1 of 2 instances fail a health check", StringComparison.Ordinal));
        Assert.Equal(!isReady, metrics.Contains("""service_namespace="prod",status="critical"}""", StringComparison.Ordinal));
        Assert.Equal(isReady ? "passing" : "warning", (string?)Assert.Single(map["Nodes"]!.AsArray())!["Health"]);
    }

    [Fact]
    public async Task Explain_AServiceThatSelectsNoPodOfItsAccount_BlamesTheSelector()
    {
        _cache.Pods.Upsert(Pod("web", "web", ip: "10.1.0.6").Annotated(Annotations.Upstreams, "api:9000"));
        _cache.Services.Upsert(Service(app: "misspelled"));
        Lead();
        await UntilAsync(HealthAsync, "api-0.prod:critical");
        await UntilAsync(NamesAsync, "api web");

        foreach (var path in (string[])["/v1/mesh/explain?source=prod/web&destination=prod/api", "/v1/mesh/check"])
        {
            var report = (await _server.GetAsync(path)).Text;
            Assert.Contains("its Kubernetes Service selects no pod", report, StringComparison.Ordinal);
            Assert.DoesNotContain("Kubernetes readiness", report, StringComparison.Ordinal);
        }
    }

    /// <param name="ports">NAME:NUMBER:TARGET, separated by spaces.</param>
    private static V1Service WithPorts(string ports) => Service(ports:
    [
        .. ports.Split(' ').Select(port => port.Split(':'))
            .Select(port => new V1ServicePort { Name = port[0], Port = int.Parse(port[1], null), TargetPort = port[2] }),
    ]);

    private void Lead() => _running = Controller.RunAsync(_term.Token);

    private async Task ResignAsync()
    {
        await _term.CancelAsync();
        await _running;
        _term.Dispose();
        _term = new();
    }

    /// <summary>NUMBER:SERVICE:TARGET for each address, without the target if the service has no instance.</summary>
    private async Task<string> PortsAsync()
    {
        List<string> ports = [];
        foreach (var row in await ListAsync("/v1/internal/service-virtual-ip?ns=prod"))
        {
            var instance = (await ListAsync($"/v1/catalog/service/{row["ServiceName"]}?ns=prod")).FirstOrDefault();
            var numbers = row["ManualVIPs"]!.AsArray().Select(address => IPEndPoint.Parse((string)address!).Port);
            ports.AddRange(numbers.Select(number => $"{number}:{row["ServiceName"]}:{instance?["ServicePort"]}"));
        }

        return string.Join(' ', ports.Order(StringComparer.Ordinal));
    }

    private async Task<string> NamesAsync()
    {
        var services = JsonNode.Parse((await _server.GetAsync("/v1/catalog/services?ns=prod")).Text)!.AsObject();
        var names = services.Select(service => service.Key).Where(name => !name.EndsWith("-sidecar-proxy", StringComparison.Ordinal));
        return string.Join(' ', names.Order(StringComparer.Ordinal));
    }

    private async Task<string> HealthAsync() => string.Join(' ', (await ListAsync("/v1/health/service/api?ns=prod"))
        .Select(entry => $"{entry["Node"]!["Node"]}:{entry["Checks"]![0]!["Status"]}").Order(StringComparer.Ordinal));

    private async Task<List<JsonNode>> ListAsync(string path) =>
        [.. JsonNode.Parse((await _server.GetAsync(path)).Text)!.AsArray().OfType<JsonNode>()];

    private Task<TimeSpan> UntilAsync(Func<Task<string>> read, string expected) => Eventually.HoldsAsync(expected, async () =>
    {
        _time.Advance(TimeSpan.FromSeconds(1));
        return await read() is var found && found == expected ? null : $"\"{found}\"";
    });

    /// <summary>Sends one write at a time, so that the state between any two can be read.</summary>
    private sealed class ObservedWrites() : DelegatingHandler(new SocketsHttpHandler { UseProxy = false })
    {
        private readonly SemaphoreSlim _turn = new(1);

        public Func<Task> After { get; set; } = () => Task.CompletedTask;

        protected override async Task<HttpResponseMessage> SendAsync(HttpRequestMessage request, CancellationToken cancellationToken)
        {
            if (request.Method == HttpMethod.Get)
                return await base.SendAsync(request, cancellationToken);
            await _turn.WaitAsync(cancellationToken);
            try
            {
                var response = await base.SendAsync(request, cancellationToken);
                await After();
                return response;
            }
            finally
            {
                _turn.Release();
            }
        }

        protected override void Dispose(bool disposing)
        {
            _turn.Dispose();
            base.Dispose(disposing);
        }
    }
}
