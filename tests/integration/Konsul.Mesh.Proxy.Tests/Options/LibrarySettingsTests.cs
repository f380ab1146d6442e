using System.Text;
using Konsul.Mesh.AspNetCore;
using Konsul.Mesh.AspNetCore.Configuration;
using Konsul.Mesh.Proxy.Sidecar.Options;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Options;

namespace Konsul.Mesh.Proxy.Tests.Options;

/// <summary>The sidecar's options as the configuration section of an app with the library.</summary>
public sealed class LibrarySettingsTests
{
    [Theory]
    [InlineData("Servr", "a:1", "Konsul:Mesh:Servr is not a setting; did you mean Server?")]
    [InlineData("Redis:Password", "x", "Konsul:Mesh:Redis:Password is not a setting")]
    [InlineData("Server", "no-port", "Konsul:Mesh:Server must be HOST:PORT, not \"no-port\"")]
    [InlineData("Service", "my api", "Konsul:Mesh:Service ")]
    [InlineData("CaCert", "", "Konsul:Mesh:CaCert is empty")]
    [InlineData("TokenFile", "/no/such/file", "Konsul:Mesh:TokenFile /no/such/file")]
    [InlineData("LoginMethod", "k8s", "Konsul:Mesh:LoginMethod and Konsul:Mesh:LoginBearerTokenFile must be set together")]
    [InlineData("CheckInterval", "10ms", "Konsul:Mesh:CheckInterval must be between 1s and 1h")]
    [InlineData("Protocol", "TCP", "Konsul:Mesh:Protocol cannot be tcp")]
    [InlineData("HotRestart", "/run/socket", "Konsul:Mesh:HotRestart does not apply to the library, because")]
    [InlineData("TraceEndpoint", "http://collector", "Konsul:Mesh:TraceEndpoint does not apply")]
    [InlineData("Enabled", "nope", "Konsul:Mesh:Enabled must be true or false")]
    [InlineData("RedisTls", "true", "Konsul:Mesh:RedisTls requires Konsul:Mesh:Redis")]
    [InlineData("AppProbes", "{}", "Konsul:Mesh:AppProbes requires Konsul:Mesh:HealthAddr")]
    [InlineData("IssuerRoot", "/no/--such-file", "Konsul:Mesh:IssuerRoot /no/--such-file")]
    [InlineData("Server", "--token", "Konsul:Mesh:Server must be HOST:PORT, not \"--token\"")]
    [InlineData("AllowedHosts", "admin.example", "Konsul:Mesh:AllowedHosts requires Konsul:Mesh:AdminAddr")]
    public async Task BadSetting_FailsTheStartWithItsName(string key, string value, string message)
    {
        var builder = Host.CreateEmptyApplicationBuilder(new());
        builder.Configuration.AddInMemoryCollection([new($"Konsul:Mesh:{key}", value)]);
        using var host = builder.AddKonsulMesh().Build();

        var failure = await Assert.ThrowsAsync<OptionsValidationException>(() => host.StartAsync());

        Assert.StartsWith(message, failure.Message);
    }

    [Fact]
    public void Json_AsPeopleWriteIt_IsRead()
    {
        var settings = Read("""
            {
              // Arrays, numbers, booleans, both kinds of duration and an empty value.
              "server": ["one:8503", "two:8503"], "Upstream": [], "MaxStreams": 7, "ReportPaths": false,
              "DrainTimeout": "00:01:30", "CheckTimeout": "2s", "Token": "", "Node": null,
            }
            """);

        Assert.Equal(["one", "two"], settings.Sidecar.Servers.Select(server => server.Host));
        Assert.Equal((7, false), (settings.Sidecar.Limits.MaxStreamsPerConnection, settings.Sidecar.Limits.ReportPaths));
        Assert.Equal((90, 2), (settings.Sidecar.DrainTimeout.TotalSeconds, settings.CheckTimeout.TotalSeconds));
        Assert.Equal(("shop-api", null), (settings.Sidecar.Service!.Name, settings.Sidecar.Token));
    }

    [Theory]
    [InlineData("""{"CacheDir": "/var/cache/a"}""", true)]
    [InlineData("""{"InboundAddr": "0.0.0.0:21000"}""", true)]
    [InlineData("""{"InboundAddr": "0.0.0.0:0"}""", false)]
    [InlineData("{}", false)]
    public void InstanceId_OutlastsTheProcessOnlyWithSomethingOfItsOwn(string json, bool isStable) =>
        Assert.Equal(isStable, Read(json, "first").Sidecar.Service!.Id == Read(json, "second").Sidecar.Service!.Id);

    [Fact]
    public void TypedProperties_SetTheSameSettingsAsText()
    {
        var options = new KonsulMeshOptions { Servers = ["one:8503", "two:8503"], Upstream = "db:5432, cache:6379" };
        options.DrainTimeout = TimeSpan.FromSeconds(90);
        options.Settings["CheckInterval"] = "00:00:02";

        var settings = MeshSettings.Read(options.Settings, "App", "first");

        Assert.Equal(["one", "two"], settings.Sidecar.Servers.Select(server => server.Host));
        Assert.Equal(options.DrainTimeout, settings.Sidecar.DrainTimeout);
        Assert.Equal(["db:5432", "cache:6379"], options.Upstreams);
        Assert.Equal(TimeSpan.FromSeconds(2), options.CheckInterval);
    }

    /// <summary>Every option gets a value that fits none, or that needs another option.</summary>
    [Fact]
    public void Errors_OfEverySetting_NameNoFlag()
    {
        var keys = ProxySchema.Create().OptionsOf(SettingNames.Verb).Select(option => SettingNames.KeyOf(option.Name));
        string[] values = ["/no such", "true", "1"];

        var messages = keys.SelectMany(_ => values, (key, value) => Record.Exception(() => Read($$"""{"{{key}}": "{{value}}"}""")))
            .OfType<Exception>().Select(failure => failure.Message).ToList();

        Assert.NotEmpty(messages);
        Assert.DoesNotContain(messages, message => message.Contains("--", StringComparison.Ordinal));
    }

    private static MeshSettings Read(string json, string process = "first")
    {
        var options = new KonsulMeshOptions();
        var configuration = new ConfigurationBuilder().AddJsonStream(new MemoryStream(Encoding.UTF8.GetBytes(json))).Build();
        SectionReader.CopyTo(configuration, options.Settings);
        return MeshSettings.Read(options.Settings, "Shop.Api", process);
    }
}
