using System.Net;
using System.Reflection;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using Microsoft.Extensions.DependencyInjection;

namespace FrameworkTests;

/// <summary>A call to a host outside the mesh uses the app's own handler, with every setting as the app made it.</summary>
public sealed class OutsideCallTests(Sites sites) : IAsyncLifetime
{
    private readonly LocalApps _apps = new(sites);
    private readonly int _port = Processes.FreePort();

    private string Origin => $"https://{LocalApps.OutsideHost}:{_port}";

    public async ValueTask InitializeAsync() => await _apps.StartOutsideAsync(_port, HttpProtocols.Http1AndHttp2, usesTls: true, app =>
    {
        app.MapGet("/cookie", (HttpRequest request) => request.Cookies["session"] ?? "none");
        app.MapGet("/private", (HttpContext context) =>
        {
            context.Response.Headers.WWWAuthenticate = "Basic";
            return context.Request.Headers.Authorization.Count > 0 ? Results.Ok() : Results.Unauthorized();
        });
    });

    public ValueTask DisposeAsync() => _apps.DisposeAsync();

    [Theory]
    [InlineData(true, true)]
    [InlineData(true, false)]
    [InlineData(false, true)]
    [InlineData(false, false)]
    public async Task CertificatePinnedByAuthority_IsEnforced(bool withLibrary, bool isRightOne)
    {
        var pins = new Dictionary<string, string> { [new Uri(Origin).Authority] = isRightOne ? LocalApps.Certificate.Thumbprint : "other" };
        var client = await ClientAsync(withLibrary, new HttpClientHandler
        {
            UseProxy = false,
            ServerCertificateCustomValidationCallback = (request, certificate, _, _) =>
                !pins.TryGetValue(request.RequestUri!.Authority, out var pin) || pin == certificate!.Thumbprint,
        });

        var failure = await Record.ExceptionAsync(() => client.GetStringAsync($"{Origin}/up"));

        Assert.Equal(isRightOne ? null : HttpRequestError.SecureConnectionError, (failure as HttpRequestException)?.HttpRequestError);
    }

    /// <summary>The handler has sent the call if it refuses changes afterwards.</summary>
    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task PrimaryHandler_SendsTheCall_AndNoSettingOfItChanges(bool isClassic)
    {
        var proxy = new WebProxy("http://127.0.0.1:1") { BypassList = [".*"] };
        HttpMessageHandler handler = isClassic
            ? new HttpClientHandler { Proxy = proxy, ServerCertificateCustomValidationCallback = (_, _, _, _) => true }
            : new SocketsHttpHandler { Proxy = proxy, SslOptions = { RemoteCertificateValidationCallback = (_, _, _, _) => true } };

        // IHttpClientFactory itself sets the meter factory.
        var settings = handler.GetType().GetProperties().Where(property => property is { CanWrite: true, Name: not "MeterFactory" })
            .Where(property => !property.GetMethod!.IsStatic)
            .ToList();
        var before = settings.ConvertAll(setting => (setting.Name, setting.GetValue(handler)));
        var client = await ClientAsync(withLibrary: true, handler);

        Assert.Equal("up", await client.GetStringAsync($"{Origin}/up"));

        Assert.Equal(before, settings.ConvertAll(setting => (setting.Name, setting.GetValue(handler))));
        var change = Assert.Throws<TargetInvocationException>(() => settings.Find(p => p.Name == "UseCookies")!.SetValue(handler, false));
        Assert.IsType<InvalidOperationException>(change.InnerException);
    }

    [Fact]
    public async Task Redirect_FromAServiceToTheOutside_UsesTheAppsHandler_WithItsCookiesAndWithoutItsCredentials()
    {
        var service = LocalApps.NewName();
        await _apps.StartAsync(service, map: app => app.MapGet("/away/{page}", (string page) => Results.Redirect($"{Origin}/{page}")));
        List<string> validated = [];
        var handler = new HttpClientHandler { UseProxy = false, Credentials = new NetworkCredential("user", "secret") };
        handler.CookieContainer.Add(new Uri(Origin), new Cookie("session", "s1"));
        handler.ServerCertificateCustomValidationCallback = (request, _, _, _) =>
        {
            validated.Add(request.RequestUri!.AbsoluteUri);
            return true;
        };
        var caller = await _apps.StartCallerAsync(
            service, all => all.AddHttpClient("own").ConfigurePrimaryHttpMessageHandler(() => handler));
        var client = caller.CreateClient("own");

        Assert.Equal("s1", await client.GetStringAsync($"http://{service}/away/cookie"));
        Assert.Equal([new Uri($"{Origin}/cookie").AbsoluteUri], validated);
        Assert.Equal(HttpStatusCode.Unauthorized, (await client.GetAsync($"http://{service}/away/private")).StatusCode);
        Assert.Equal(HttpStatusCode.OK, (await client.GetAsync($"{Origin}/private")).StatusCode);
    }

    private async Task<HttpClient> ClientAsync(bool withLibrary, HttpMessageHandler handler)
    {
        var app = await _apps.StartAsync(
            withLibrary ? LocalApps.NewName() : null, all => all.AddHttpClient("own").ConfigurePrimaryHttpMessageHandler(() => handler));
        return app.CreateClient("own");
    }
}
