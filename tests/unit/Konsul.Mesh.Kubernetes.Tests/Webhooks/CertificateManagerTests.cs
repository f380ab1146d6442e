using System.Net;
using System.Security.Cryptography.X509Certificates;
using System.Text;
using System.Text.Json.Nodes;
using k8s.Autorest;
using Konsul.Mesh.Hosting.Admin;
using Konsul.Mesh.Injection;
using Konsul.Mesh.Kubernetes.Webhooks;
using Konsul.Mesh.TestKit;
using Microsoft.Extensions.Logging.Abstractions;

namespace Konsul.Mesh.Kubernetes.Tests.Webhooks;

public sealed class CertificateManagerTests
{
    private const string Secret = "namespaces/mesh/secrets/konsul-webhook-tls";
    private const string Injector = "mutatingwebhookconfigurations/konsul-injector";
    private const string Unpatched = """{"webhooks":[{"clientConfig":{}},{"clientConfig":{}}]}""";

    private readonly ManualTimeProvider _time = new();
    private readonly Readiness _readiness = new();
    private readonly FakeObjectStore _api = new() { [Secret] = "{}", [Injector] = Unpatched };
    private readonly CertificateManager _first;
    private readonly CertificateManager _second;

    public CertificateManagerTests()
    {
        (_first, _second) = (Replica(), Replica());

        CertificateManager Replica() => new(_api.CreateClient(), "mesh", _readiness.Add("certificate"), _time, NullLogger.Instance);
    }

    [Fact]
    public async Task Sync_TwoThirdsOfTheLifetime_RotatesWithoutAnUntrustedMoment()
    {
        var old = await StepAsync(TimeSpan.Zero, trusted: 1);

        Assert.Equal(old, await StepAsync(TimeSpan.FromDays(59), trusted: 1));
        Assert.Equal(old, await StepAsync(TimeSpan.FromDays(2), trusted: 2));
        var renewed = await StepAsync(CertificateSet.ServeAfter, trusted: 2);
        Assert.NotEqual(old, renewed);
        Assert.Equal(renewed, await StepAsync(CertificateSet.RetireAfter, trusted: 1));
    }

    [Fact]
    public async Task Sync_BundleWiped_RestoresIt()
    {
        var serving = await StepAsync(TimeSpan.Zero, trusted: 1);
        _api[Injector] = Unpatched;

        Assert.Equal(serving, await StepAsync(TimeSpan.Zero, trusted: 1));
    }

    [Fact]
    public async Task Sync_SecretEmptied_RotatesGracefully()
    {
        var old = await StepAsync(TimeSpan.Zero, trusted: 1);
        _api[Secret] = "{}";

        Assert.Equal(old, await StepAsync(TimeSpan.Zero, trusted: 2));
        Assert.NotEqual(old, await StepAsync(CertificateSet.ServeAfter, trusted: 2));
    }

    [Fact]
    public async Task Sync_ExpiredWhileStopped_StartsOver()
    {
        var old = await StepAsync(TimeSpan.Zero, trusted: 1);
        _time.Advance(WebhookCertificate.Lifetime);

        Assert.NotEqual(old, await StepAsync(TimeSpan.Zero, trusted: 1));
    }

    [Theory]
    [InlineData("PUT", HttpStatusCode.Conflict)]
    [InlineData("PATCH", HttpStatusCode.Forbidden)]
    public async Task Sync_WriteFails_IsNotReadyUntilItSucceeds(string method, HttpStatusCode status)
    {
        _api.BeforeWrite = actual => actual.Method == method ? status : null;

        await Assert.ThrowsAsync<HttpOperationException>(() => _first.SyncAsync(CancellationToken.None));

        Assert.Equal(2, _readiness.Missing.Count);
        _api.BeforeWrite = _ => null;
        await StepAsync(TimeSpan.Zero, trusted: 1);
    }

    /// <summary>Syncs the replicas in turn, checks that both stay trusted, and returns the certificate that they then share.</summary>
    private async Task<string> StepAsync(TimeSpan elapsed, int trusted)
    {
        _time.Advance(elapsed);
        CertificateManager[] replicas = [_first, _second];
        foreach (var replica in replicas)
        {
            await replica.SyncAsync(CancellationToken.None);
            var bundles = JsonNode.Parse(_api[Injector]).ObjectsAt("webhooks")
                .Select(webhook => webhook.TextAt("clientConfig", "caBundle"));
            var bundle = new X509Certificate2Collection();
            bundle.ImportFromPem(Encoding.UTF8.GetString(Convert.FromBase64String(Assert.Single(bundles.Distinct())!)));
            Assert.Equal(trusted, bundle.Count);
            var served = replicas.Select(r => r.Serving?.TargetCertificate).Where(c => c?.NotAfter.ToUniversalTime() > _time.GetUtcNow());
            Assert.All(served, certificate => Assert.Contains(certificate!.Thumbprint, bundle.Select(ca => ca.Thumbprint)));
        }

        Assert.True(_readiness.IsReady);
        return Assert.Single(replicas.Select(replica => replica.Serving!.TargetCertificate.Thumbprint).Distinct());
    }
}
