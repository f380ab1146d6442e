using System.Net;
using Konsul.Mesh.AspNetCore;
using Konsul.Mesh.AspNetCore.Configuration;
using Konsul.Mesh.Hosting.Lifecycle;
using Konsul.Mesh.TestKit;
using Microsoft.AspNetCore.Builder;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.Logging;

namespace Konsul.Mesh.Proxy.Tests.Options;

/// <summary>The library with the settings that the injector gives a pod of the service shop/orders.</summary>
public sealed class LibraryInPodTests
{
    private readonly Dictionary<string, string?> _settings = new() { ["SidecarFor"] = "shop/orders", ["Pod"] = "shop/orders-0" };

    [Theory]
    [InlineData("orders")]
    [InlineData("shop/orders")]
    public void Service_ThatIsThePods_IsAccepted(string service)
    {
        _settings["Service"] = service;

        Assert.Equal("shop/orders", MeshSettings.Read(_settings, "App", "first").Sidecar.SidecarFor);
    }

    [Theory]
    [InlineData("billing")]
    [InlineData("default/orders")]
    public void Service_ThatIsAnother_FailsWithBothNames(string service)
    {
        _settings["Service"] = service;

        var failure = Assert.Throws<StartupException>(() => MeshSettings.Read(_settings, "App", "first"));

        Assert.Equal($"Konsul:Mesh:Service is \"{service}\", but the service of this pod is \"shop/orders\"", failure.Message);
    }

    [Fact]
    public async Task Probes_BeforeTheAppHasJoined_SayAliveButNotReady()
    {
        const string Probe = """{"tcpSocket": {"port": 8080}}""";
        var healthPort = FreePorts.Next();
        _settings["Server"] = $"127.0.0.1:{FreePorts.Next()}";
        _settings["HealthAddr"] = $"127.0.0.1:{healthPort}";
        _settings["AppProbes"] = $$"""{"app.liveness": {{Probe}}, "app.readiness": {{Probe}} }""";
        var builder = WebApplication.CreateSlimBuilder();
        builder.Logging.ClearProviders();
        builder.Configuration.AddInMemoryCollection(_settings.ToDictionary(s => $"Konsul:Mesh:{s.Key}", s => s.Value));
        await using var app = builder.AddKonsulMesh().Build();
        await app.StartAsync();
        using var kubelet = new HttpClient { BaseAddress = new Uri($"http://127.0.0.1:{healthPort}/app-health/") };

        using var liveness = await kubelet.GetAsync("app.liveness");
        using var readiness = await kubelet.GetAsync("app.readiness");

        Assert.Equal(HttpStatusCode.OK, liveness.StatusCode);
        Assert.Equal(HttpStatusCode.ServiceUnavailable, readiness.StatusCode);
    }
}
