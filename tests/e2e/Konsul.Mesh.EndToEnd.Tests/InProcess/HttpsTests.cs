using System.Net;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Konsul.Mesh.AspNetCore;
using Konsul.Mesh.TestKit;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using static Konsul.Mesh.EndToEnd.Tests.InProcess.InProcessFixture;

namespace Konsul.Mesh.EndToEnd.Tests.InProcess;

/// <summary>A call to <c>https://NAME</c> stays one for the client.</summary>
[Collection(nameof(InProcessMesh))]
public sealed class HttpsTests(InProcessFixture fixture)
{
    [Theory]
    [InlineData("1.1")]
    [InlineData("2.0")]
    public async Task Login_WithASecureCookieAndAnAbsoluteRedirect_Works(string version)
    {
        await using var pair = await fixture.StartPairAsync(app =>
        {
            app.MapGet("/login", (HttpContext context) =>
            {
                context.Response.Cookies.Append("session", "s1", new CookieOptions { Secure = true });
                return Results.Redirect($"{context.Request.Scheme}://{context.Request.Host}/home");
            });
            app.MapGet("/home", (HttpRequest request) => request.Cookies["session"] ?? "none");
        });
        using var client = ClientOf(pair.Web);
        client.DefaultRequestVersion = Version.Parse(version);

        using var response = await client.GetAsync($"https://{pair.ApiName}/login");

        Assert.Equal("s1", await response.Content.ReadAsStringAsync());
        Assert.Equal($"https://{pair.ApiName}/home", $"{response.RequestMessage!.RequestUri}");
        Assert.Equal(version, $"{response.Version}");
        Assert.Equal("none", await client.GetStringAsync($"http://{pair.ApiName}/home"));
    }

    [Fact]
    public async Task Redirect_ToAnotherHost_KeepsItsScheme()
    {
        await using var pair = await fixture.StartPairAsync(app =>
            app.MapGet("/away", (HttpRequest request) => Results.Redirect($"http://{request.Host}.test/")));
        using var client = new HttpClient(pair.WebMesh.CreateHandler(new SocketsHttpHandler { AllowAutoRedirect = false }));

        using var response = await client.GetAsync($"https://{pair.ApiName}/away");

        Assert.Equal($"http://{pair.ApiName}.test/", $"{response.Headers.Location}");
    }

    [Fact]
    public async Task Upload_SentSynchronously_ArrivesWhole()
    {
        await using var pair = await fixture.StartPairAsync(app =>
            app.MapPost("/echo", context => context.Request.Body.CopyToAsync(context.Response.Body)));
        var sent = new string('x', 20_000);
        using var request = new HttpRequestMessage(HttpMethod.Post, $"https://{pair.ApiName}/echo") { Content = new StringContent(sent) };

        using var response = await Task.Run(() => pair.Http.Send(request));

        Assert.Equal(sent, await response.Content.ReadAsStringAsync());
    }

    [Fact]
    public async Task ServiceThatSpeaksTlsItself_GivesTheCertificateCallbackTheRealRequest()
    {
        using var key = ECDsa.Create();
        using var certificate = new CertificateRequest("CN=legacy", key, HashAlgorithmName.SHA256)
            .CreateSelfSigned(DateTimeOffset.UtcNow.AddDays(-1), DateTimeOffset.UtcNow.AddDays(1));
        var (web, legacy, port) = (fixture.NewName("web"), fixture.NewName("legacy"), FreePorts.Next());
        var builder = WebApplication.CreateSlimBuilder();
        builder.Logging.ClearProviders();
        builder.WebHost.ConfigureKestrel(kestrel => kestrel.Listen(IPAddress.Loopback, port, endpoint => endpoint.UseHttps(certificate)));
        await using var behind = builder.Build();
        behind.MapGet("/up", () => "up");
        await behind.StartAsync();
        await fixture.Mesh.Server.SetIntentionAsync(web, legacy, "allow");
        await fixture.Mesh.AddSidecarAsync(legacy, legacy, port, "--protocol", "tcp");
        var url = $"https://{legacy}:8443/up";
        await using var app = await fixture.StartAsync(web, configure: own => own.Services.AddHttpClient("pinned")
            .ConfigurePrimaryHttpMessageHandler(() => new HttpClientHandler
            {
                ServerCertificateCustomValidationCallback = (request, presented, _, _) =>
                    $"{request.RequestUri}" == url && certificate.Equals(presented),
            }));

        await UntilStatusAsync(ClientOf(app, name: "pinned"), url, HttpStatusCode.OK);
    }

    [Fact]
    public async Task EndpointDefaults_WithHttps_LeaveTheMeshAlone()
    {
        using var key = ECDsa.Create();
        using var certificate = new CertificateRequest("CN=own", key, HashAlgorithmName.SHA256)
            .CreateSelfSigned(DateTimeOffset.UtcNow.AddDays(-1), DateTimeOffset.UtcNow.AddDays(1));
        await using var pair = await fixture.StartPairAsync();
        await pair.Api.StopAsync();
        var builder = WebApplication.CreateSlimBuilder();
        builder.Logging.ClearProviders();
        builder.Configuration.AddConfiguration(pair.Api.Configuration);
        builder.WebHost.ConfigureKestrel(kestrel => kestrel.ConfigureEndpointDefaults(endpoint => endpoint.UseHttps(certificate)));
        await using var app = builder.AddKonsulMesh().Build();
        app.MapGet("/up", () => "up");

        await app.StartAsync();

        await UntilStatusAsync(pair.Http, "/up", HttpStatusCode.OK);
    }
}
