using System.Net;
using System.Runtime.CompilerServices;
using System.Text.Encodings.Web;
using System.Text.Json;
using System.Text.Json.Nodes;
using k8s.Models;
using Konsul.Mesh.Injection;
using Konsul.Mesh.Kubernetes.Runtime;
using Konsul.Mesh.Kubernetes.Webhooks;
using Konsul.Mesh.TestKit;
using Konsul.Mesh.TestKit.Network;
using Microsoft.Extensions.Logging.Abstractions;

namespace Konsul.Mesh.Kubernetes.Tests.Webhooks;

public sealed class InjectionWebhookTests(WebhookFixture webhook) : IClassFixture<WebhookFixture>
{
    private const string Unchanged = """{"uid":"1","allowed":true}""";
    private static readonly JsonSerializerOptions Readable =
        new() { WriteIndented = true, Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping };

    [Theory]
    [InlineData("web")]
    [InlineData("job")]
    public async Task Inject_Review_ReturnsTheGoldenPatch(string name)
    {
        var actual = (await webhook.AdmitAsync(Review(name))).ToJsonString(Readable) + "\n";

        Assert.Equal(GoldenFile.Expected(Golden($"{name}.response.json"), actual), actual);
    }

    [Theory]
    [InlineData("namespace", "kube-system")]
    [InlineData("namespace", "konsul-system")]
    [InlineData("operation", "UPDATE")]
    public async Task Inject_RequestOutOfScope_IsAllowedUnchanged(string field, string value)
    {
        var review = Review("job");
        review["request"]![field] = value;

        Assert.Equal(Unchanged, (await webhook.AdmitAsync(review)).ToJsonString());
    }

    [Fact]
    public async Task Inject_Reinvoked_ReturnsNoPatch()
    {
        var review = Review("web");
        PodInjector.Inject(review["request"]!["object"]!.AsObject(), new(), new());

        Assert.Equal(Unchanged, (await webhook.AdmitAsync(review)).ToJsonString());
    }

    [Fact]
    public async Task Inject_AnnotatedService_InjectsOnlyItsPods()
    {
        var review = Review("web");
        review["request"]!["namespace"] = "cached";
        webhook.Cache.Namespaces.Upsert(new V1Namespace { Metadata = new() { Name = "cached" } });

        Assert.Null((await AdmitWithServiceAsync("other"))["patch"]);
        Assert.NotNull((await AdmitWithServiceAsync("web"))["patch"]);

        Task<JsonNode> AdmitWithServiceAsync(string app)
        {
            var annotations = new Dictionary<string, string> { [Annotations.MeshEnabled] = "true" };
            webhook.Cache.Services.Upsert(new V1Service
            {
                Metadata = new() { Name = app, NamespaceProperty = "cached", Annotations = annotations },
                Spec = new() { Selector = new Dictionary<string, string> { ["app"] = app } },
            });
            return webhook.AdmitAsync(review);
        }
    }

    [Theory]
    [InlineData(true, false, "web", false)]
    [InlineData(true, false, "job", true)]
    [InlineData(false, true, "job", false)]
    public async Task Inject_Overlay_AppliesAtOnce(bool enabled, bool autoInject, string name, bool isInjected)
    {
        webhook.Configs.Overlay = config => config with { Enabled = enabled, AutoInject = autoInject };
        try
        {
            Assert.Equal(isInjected, (await webhook.AdmitAsync(Review(name)))["patch"] is not null);
        }
        finally
        {
            webhook.Configs.Overlay = config => config;
        }
    }

    [Fact]
    public async Task Inject_InvalidAnnotation_IsDeniedWithTheCause()
    {
        var review = Review("job");
        review["request"]!["object"]!["metadata"]!["annotations"]![Annotations.Upstreams] = "db";

        var response = await webhook.AdmitAsync(review);

        Assert.False((bool)response["allowed"]!);
        Assert.StartsWith("konsul.io/upstreams: \"db\"", response.TextAt("status", "message"), StringComparison.Ordinal);
    }

    [Fact]
    public async Task Inject_UnreadableNamespace_LeavesTheDecisionToTheFailurePolicy()
    {
        var review = Review("web");
        review["request"]!["namespace"] = "unknown";

        using var response = await webhook.PostAsync(review.ToJsonString());

        Assert.Equal(HttpStatusCode.InternalServerError, response.StatusCode);
    }

    [Theory]
    [InlineData("")]
    [InlineData("[]")]
    [InlineData("""{"apiVersion":"admission.k8s.io/v1beta1","request":{"uid":"1"}}""")]
    public async Task Inject_NotAReview_IsABadRequest(string body)
    {
        using var response = await webhook.PostAsync(body);

        Assert.Equal(HttpStatusCode.BadRequest, response.StatusCode);
    }

    [Fact]
    public void Config_FileChanges_KeepsTheLastValidOne()
    {
        using var folder = new TemporaryFolder();
        var (path, time) = (folder.File("config.json"), new ManualTimeProvider());
        File.WriteAllText(path, "{}");
        using var source = new InjectorConfigSource(path, "konsul-system", time, NullLogger.Instance);

        foreach (var level in new[] { "debug", "loud" })
        {
            File.WriteAllText(path, $$"""{"logLevel":"{{level}}"}""");
            time.Advance(TimeSpan.FromSeconds(1));
            Assert.Equal("debug", source.Current.LogLevel);
        }
    }

    [Fact]
    public void Config_ConfigMapChanges_AppliesBeforeTheMountedFileDoes()
    {
        var configMap = new ResourceCache<V1ConfigMap>();
        using var source = new InjectorConfigSource(new InjectorConfig { LogLevel = "error" });
        source.Follow(configMap, NullLogger.Instance);

        foreach (var level in new[] { "debug", "loud" })
        {
            var data = new Dictionary<string, string> { ["config.json"] = $$"""{"logLevel":"{{level}}"}""" };
            configMap.Upsert(new V1ConfigMap { Metadata = new() { Name = "konsul-injector" }, Data = data });
            Assert.Equal("debug", source.Current.LogLevel);
        }

        configMap.Replace([]);
        Assert.Equal("error", source.Current.LogLevel);
    }

    [Fact]
    public async Task Drain_AsksTheApiServerToCloseItsConnection()
    {
        await using var replica = new WebhookFixture();
        await replica.InitializeAsync();
        var review = Review("job").ToJsonString();
        using var before = await replica.PostAsync(review);

        _ = replica.Listener.DrainAsync(new ManualTimeProvider());
        using var after = await replica.PostAsync(review);

        Assert.Equal((null, true), (before.Headers.ConnectionClose, after.EnsureSuccessStatusCode().Headers.ConnectionClose));
    }

    [Theory]
    [InlineData(0)]
    [InlineData(50)]
    [InlineData(100)]
    public async Task Review_ManyHandshakesAreNeverFinished_IsServedOnANewConnection(int helloPercent)
    {
        await using var replica = new WebhookFixture();
        await replica.InitializeAsync();
        using var stalled = new StalledTlsClients();
        await stalled.OpenAsync(replica.Port, 160, helloPercent);
        var expected = helloPercent == 100 ? 160 : 0;
        await Eventually.TrueAsync(() => stalled.WithServerHello == expected, () => $"{stalled.WithServerHello} got a ServerHello");

        using var response = await replica.PostAsync(Review("job").ToJsonString());

        Assert.Equal(HttpStatusCode.OK, response.StatusCode);
    }

    private static JsonNode Review(string name) => JsonNode.Parse(File.ReadAllText(Golden($"{name}.review.json")))!;

    private static string Golden(string name, [CallerFilePath] string caller = "") =>
        Path.Combine(Path.GetDirectoryName(caller)!, "Golden", name);
}
