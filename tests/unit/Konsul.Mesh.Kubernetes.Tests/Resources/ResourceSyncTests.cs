using k8s.Models;
using Konsul.Mesh.Injection;
using Konsul.Mesh.Kubernetes.Resources;
using Konsul.Mesh.Model.Chains;
using Konsul.Mesh.Model.ConfigEntries;
using static Konsul.Mesh.Kubernetes.Tests.Resources.ResourceHarness;

namespace Konsul.Mesh.Kubernetes.Tests.Resources;

public sealed class ResourceSyncTests
{
    private const string AllowWeb = "{destination: {name: api}, sources: [{name: web, action: allow}, {name: '*', action: deny}]}";
    private const string ToV1 = "{splits: [{weight: 100, serviceSubset: v1}]}";

    private readonly ResourceHarness _mesh = new();

    private FakeConfigServer Server => _mesh.Server;

    private string Sources(string destination) => string.Join(
        ", ", ((ServiceIntentions)Server.Find(ServiceIntentions.KindWord, destination)!).Sources.Select(s => $"{s.Name} {s.Action}"));

    [Fact]
    public async Task Intentions_LandInTheResourcesNamespace_AndAreWrittenOnce()
    {
        var resource = _mesh.Apply("ServiceIntentions", "to-api", AllowWeb);

        Assert.Equal(["PUT service-intentions prod/api"], await _mesh.SettleAsync());
        Assert.Equal("prod/* deny, prod/web allow", Sources("prod/api"));
        Assert.Equal(("True", "True"), (Condition(resource, "Accepted"), Condition(resource, "Synced")));

        var status = resource.Status;
        _mesh.Time.Advance(TimeSpan.FromHours(1));
        _mesh.Restart();
        Assert.Empty(await _mesh.SettleAsync());
        Assert.Same(status, resource.Status);
    }

    [Fact]
    public async Task Entries_AreWrittenInDependencyOrder_AndDeletedInReverse()
    {
        _mesh.Apply("ServiceSplitter", "api", ToV1);
        _mesh.Apply("ServiceResolver", "api", "{subsets: {v1: {filter: 'Service.Meta.version == v1'}}}");
        _mesh.Apply("ServiceDefaults", "api", "{protocol: http}");
        string[] order = ["service-defaults prod/api", "service-resolver prod/api", "service-splitter prod/api"];
        Assert.Equal(order.Select(key => $"PUT {key}"), await _mesh.SettleAsync());

        _mesh.Delete("ServiceDefaults", "api");
        _mesh.Delete("ServiceResolver", "api");
        _mesh.Delete("ServiceSplitter", "api");
        _mesh.Restart();
        Assert.Equal(order.Reverse().Select(key => $"DELETE {key}"), await _mesh.SettleAsync());
    }

    [Fact]
    public async Task Drift_IsRepaired()
    {
        _mesh.Apply("ServiceDefaults", "api", "{protocol: http}");
        _mesh.Apply("ServiceIntentions", "api", AllowWeb);
        await _mesh.SettleAsync();
        Server.Set(Server.Defaults("prod/api")! with { Protocol = "grpc" });
        Server.Delete(ServiceIntentions.KindWord, "prod/api");

        Assert.Equal(["PUT service-defaults prod/api", "PUT service-intentions prod/api"], await _mesh.SettleAsync());
        Assert.Equal("http", Server.ProtocolOf("prod/api"));
    }

    [Theory]
    [InlineData(null, true, "was not created from Kubernetes")]
    [InlineData(null, false, "was not created from Kubernetes")]
    [InlineData("dc2", true, "is managed from datacenter dc2")]
    public async Task EntryOfAnotherOwner_IsNeitherOverwrittenNorDeleted(string? datacenter, bool seenByWatch, string message)
    {
        var theirs = new ServiceDefaults { Name = "prod/api", Protocol = "grpc" };
        Server.Set(datacenter is null ? theirs : ManagedEntry.Owned(theirs, datacenter).Entry);
        var resource = _mesh.Apply("ServiceDefaults", "api", "{protocol: http}");
        await _mesh.SettleAsync(seenByWatch);

        Assert.StartsWith($"Conflict: service-defaults prod/api {message}", Condition(resource, "Accepted"));
        _mesh.Delete("ServiceDefaults", "api");
        Assert.Empty(await _mesh.SettleAsync());
        Assert.Equal("grpc", Server.ProtocolOf("prod/api"));
    }

    [Fact]
    public async Task TwoResourcesForOneEntry_TheOldestWins_UntilItIsDeleted()
    {
        _mesh.Apply("ServiceIntentions", "z-old", AllowWeb);
        var younger = _mesh.Apply("ServiceIntentions", "a-new", "{destination: {name: api}, sources: [{name: db, action: allow}]}");
        await _mesh.SettleAsync();
        Assert.Equal("prod/* deny, prod/web allow", Sources("prod/api"));
        Assert.StartsWith("Conflict: ", Condition(younger, "Accepted"));

        _mesh.Delete("ServiceIntentions", "z-old");
        Assert.Equal(["PUT service-intentions prod/api"], await _mesh.SettleAsync());
        Assert.Equal(("prod/db allow", "True"), (Sources("prod/api"), Condition(younger, "Synced")));
    }

    [Theory]
    [InlineData("{destination: {name: api}, sources: [{name: web, action: maybe}]}", "Invalid: spec.sources[0].action must be")]
    [InlineData("{destination: {name: api, namespace: staging}, sources: [{name: web, action: allow}]}", "NotPermitted: ")]
    [InlineData("{destination: {name: api}, sources: [{name: web, permissions: [{action: allow, http: {pathExact: /a}}]}]}", "Refused: ")]
    [InlineData("{destination: {name: db}, sources: [{name: web, permissions: [{action: allow, http: {pathExact: /a}}]}]}", "Refused: ")]
    public async Task BadUpdate_LeavesTheLastGoodEntryInForce_AlsoAfterARestart(string spec, string condition)
    {
        _mesh.Apply("ServiceIntentions", "api", AllowWeb);
        _mesh.Apply("ServiceIntentions", "rival", "{destination: {name: api}, sources: [{name: '*', action: allow}]}");
        await _mesh.SettleAsync();
        if (spec.Contains("name: db", StringComparison.Ordinal))
            _mesh.Delete("ServiceIntentions", "rival");
        var resource = _mesh.Apply("ServiceIntentions", "api", spec);
        await _mesh.SettleAsync();
        _mesh.Restart();
        await _mesh.SettleAsync();

        Assert.Equal(["service-intentions prod/api"], Server.Keys);
        Assert.Equal("prod/* deny, prod/web allow", Sources("prod/api"));
        Assert.StartsWith(condition, Condition(resource, "Synced"));
    }

    [Fact]
    public async Task ChangedDestination_ReplacesTheOldEntry()
    {
        _mesh.Apply("ServiceIntentions", "api", AllowWeb);
        await _mesh.SettleAsync();
        _mesh.Apply("ServiceIntentions", "api", AllowWeb.Replace("api", "db", StringComparison.Ordinal));

        Assert.Equal(["PUT service-intentions prod/db", "DELETE service-intentions prod/api"], await _mesh.SettleAsync());
    }

    [Fact]
    public async Task RefusedEntry_IsRetriedWhenItsNamespaceChanges_NotOnEveryPass()
    {
        var router = _mesh.Apply("ServiceRouter", "api", "{routes: [{destination: {numRetries: 2}}]}");
        await _mesh.SettleAsync();
        Assert.Contains("does not permit advanced routing", Condition(router, "Synced"));

        _mesh.Apply("ServiceDefaults", "api", "{protocol: http}", "staging");
        Assert.Equal(["PUT service-defaults staging/api"], await _mesh.SettleAsync());
        _mesh.Apply("ServiceDefaults", "api", "{protocol: http}");
        await _mesh.SettleAsync();
        Assert.Equal("True", Condition(router, "Synced"));
    }

    [Fact]
    public async Task UnreachableServers_AreReported_AndRetried()
    {
        var resource = _mesh.Apply("ServiceIntentions", "api", AllowWeb);
        Server.IsDown = true;
        await _mesh.SettleAsync(watch: false);
        Assert.Equal("ServerError: cannot reach the servers: Connection refused", Condition(resource, "Synced"));

        Server.IsDown = false;
        _mesh.Time.Advance(TimeSpan.FromSeconds(1));
        await _mesh.SettleAsync();
        Assert.Equal("True", Condition(resource, "Synced"));
    }

    [Fact]
    public async Task ReleaseNamespace_ConfiguresGatewaysAndOtherNamespaces()
    {
        _mesh.Apply("ProxyDefaults", "global", "{config: {protocol: http}}", Release);
        _mesh.Apply("IngressGateway", "ingress-gateway",
            "{listeners: [{port: 80, protocol: http, services: [{name: a, namespace: prod}]}]}", Release);
        _mesh.Apply("ServiceIntentions", "all",
            "{destination: {name: '*', namespace: '*'}, sources: [{name: '*', namespace: '*', action: deny}]}", Release);
        _mesh.Apply("ServiceDefaults", "admin", "{name: api_admin, namespace: prod}", Release);
        await _mesh.SettleAsync();

        Assert.Equal(
            ["ingress-gateway ingress-gateway", "proxy-defaults global", "service-defaults prod/api_admin", "service-intentions */*"],
            Server.Keys);
        Assert.Empty(await _mesh.SettleAsync());
    }

    [Fact]
    public async Task DestinationThatNamesAServiceWithOtherPods_GetsAWarning()
    {
        var annotations = new Dictionary<string, string> { [Annotations.Status] = "injected", [Annotations.ServiceName] = "backend" };
        _mesh.Cache.Pods.Upsert(new V1Pod { Metadata = new() { NamespaceProperty = "prod", Name = "p", Annotations = annotations } });
        var labels = new Dictionary<string, string> { ["kubernetes.io/service-name"] = "api" };
        var slice = new V1EndpointSlice
        {
            Metadata = new() { NamespaceProperty = "prod", Name = "api-1", Labels = labels },
            Endpoints = [new() { TargetRef = new() { Kind = "Pod", Name = "p" } }],
        };
        _mesh.Identities.Update(slice, deleted: false);
        var resource = _mesh.Apply("ServiceIntentions", "api", AllowWeb);
        await _mesh.SettleAsync();
        Assert.Equal("True", Condition(resource, "Synced"));
        Assert.EndsWith("set spec.destination.name to backend", Condition(resource, "IdentityMatches"));

        _mesh.Identities.Update(slice, deleted: true);
        await _mesh.SettleAsync();
        Assert.Null(Condition(resource, "IdentityMatches"));
    }
}
