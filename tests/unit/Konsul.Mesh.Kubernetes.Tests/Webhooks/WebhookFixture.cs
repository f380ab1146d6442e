using System.Net;
using System.Net.Security;
using System.Security.Cryptography.X509Certificates;
using System.Text;
using System.Text.Json.Nodes;
using Konsul.Mesh.Injection;
using Konsul.Mesh.Kubernetes.Runtime;
using Konsul.Mesh.Kubernetes.Webhooks;
using Konsul.Mesh.Telemetry.Logging;
using Konsul.Mesh.Telemetry.Metrics;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;

namespace Konsul.Mesh.Kubernetes.Tests.Webhooks;

/// <summary>The injection webhook on loopback, called as the API server calls it: by name, trusting only its bundle.</summary>
public sealed class WebhookFixture : IAsyncLifetime
{
    private const string Host = "konsul-controller.konsul-system.svc";
    private readonly MetricRegistry _metrics = new(TimeProvider.System, new MetricRegistryOptions { Version = "test" });
    private LoggingSetup _logging = null!;
    private HttpClient _http = null!;

    internal InjectorConfigSource Configs { get; } = new(new InjectorConfig { ProxyImage = "proxy:1", InitImage = "init:1" });

    internal FakeObjectStore Api { get; } = new()
    {
        ["namespaces/prod"] = """{"metadata":{"name":"prod","labels":{"konsul.io/inject":"enabled"}}}""",
        ["namespaces/restricted"] = """{"metadata":{"name":"restricted","labels":{"pod-security.kubernetes.io/enforce":"restricted"}}}""",
        ["namespaces/restricted/serviceaccounts/report"] =
            """{"metadata":{"name":"report","annotations":{"konsul.io/service-name":"stats"}}}""",
        ["namespaces/restricted/resourcequotas"] = """{"items":[{"spec":{"hard":{"limits.cpu":"4"}}}]}""",
    };

    internal WebhookListener Listener { get; private set; } = null!;

    internal int Port => _http.BaseAddress!.Port;

    internal ClusterCache Cache { get; } = new();

    public async ValueTask InitializeAsync()
    {
        var pem = WebhookCertificate.Create(Host, TimeProvider.System.GetUtcNow());
        var certificate = SslStreamCertificateContext.Create(X509Certificate2.CreateFromPem(pem.Pem, pem.KeyPem), null, offline: true);
        var contexts = new ClusterContextProvider(Api.CreateClient(), Cache, new TestKit.ManualTimeProvider(), NullLogger.Instance);
        _logging = new LoggingSetup(Stream.Null, LogFormat.Text, LogLevel.None, TimeProvider.System, _metrics);
        Listener = new WebhookListener(
            new Dictionary<string, Func<AdmissionRequest, CancellationToken, Task<AdmissionResult>>>
            {
                ["/inject"] = new InjectionWebhook(Configs, contexts, "konsul-system").MutateAsync,
            },
            () => certificate,
            _logging);
        var port = await Listener.StartAsync(new IPEndPoint(IPAddress.Loopback, 0), CancellationToken.None);
        var handler = new SocketsHttpHandler { UseProxy = false };
        handler.SslOptions.CertificateChainPolicy = new X509ChainPolicy
        {
            TrustMode = X509ChainTrustMode.CustomRootTrust,
            RevocationMode = X509RevocationMode.NoCheck,
            CustomTrustStore = { X509Certificate2.CreateFromPem(pem.Pem) },
        };
        _http = new HttpClient(handler) { BaseAddress = new Uri($"https://127.0.0.1:{port}"), DefaultRequestHeaders = { Host = Host } };
    }

    public async ValueTask DisposeAsync()
    {
        _http.Dispose();
        await Listener.DisposeAsync();
        _logging.Dispose();
        _metrics.Dispose();
    }

    internal Task<HttpResponseMessage> PostAsync(string body) =>
        _http.PostAsync("/inject", new StringContent(body, Encoding.UTF8, "application/json"));

    /// <summary>The review's response, with its patch decoded.</summary>
    internal async Task<JsonNode> AdmitAsync(JsonNode review)
    {
        using var message = await PostAsync(review.ToJsonString());
        var response = JsonNode.Parse(await message.EnsureSuccessStatusCode().Content.ReadAsStringAsync())!["response"]!;
        if (response.TextAt("patch") is { } patch)
            response["patch"] = JsonNode.Parse(Convert.FromBase64String(patch));
        return response;
    }
}
