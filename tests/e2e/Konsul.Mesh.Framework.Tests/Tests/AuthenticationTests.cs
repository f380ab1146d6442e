using System.Net;
using Konsul.Mesh.AspNetCore;
using Microsoft.AspNetCore.Authentication;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Identity;
using Microsoft.Extensions.DependencyInjection;
using OpenIddict.Server;

namespace FrameworkTests;

/// <summary>The common authentication schemes, alone and together, are the same with the library as without it.</summary>
public sealed class AuthenticationTests(Sites sites) : IAsyncDisposable
{
    private readonly LocalApps _apps = new(sites);

    public static TheoryData<string> Combinations =>
        ["", "cookie", "jwt", "bearer", "openiddict", "cookie jwt", "cookie oauth", "cookie openiddict", "identity", "identity jwt"];

    public ValueTask DisposeAsync() => _apps.DisposeAsync();

    [Theory]
    [MemberData(nameof(Combinations))]
    public async Task Schemes_AndTheirDefaults_AreTheAppsOwn(string schemes)
    {
        var unmeshed = await DescribeAsync(await _apps.StartAsync(service: null, all => Add(all, schemes)));
        var meshed = await DescribeAsync(await _apps.StartAsync(LocalApps.NewName(), all => Add(all, schemes)));

        Assert.Equal(unmeshed.Listed, meshed.Listed);
        Assert.Equal(schemes == "" ? "KonsulMesh KonsulMesh KonsulMesh" : unmeshed.Defaults, meshed.Defaults);
    }

    [Theory]
    [MemberData(nameof(Combinations))]
    public async Task Caller_IsKnown_AndTheWrongOneGets403(string schemes)
    {
        var service = LocalApps.NewName();
        await _apps.StartAsync(service, all => Add(all, schemes), app =>
        {
            app.MapGet("/user", (HttpContext context) => context.User.Identity?.Name ?? "nobody");
            app.MapGet("/named", (HttpContext context) => context.User.Identity!.Name)
                .RequireAuthorization(policy => policy.AddAuthenticationSchemes("KonsulMesh").RequireAuthenticatedUser());
            app.MapGet("/wrong", () => "admitted").RequireAuthorization(policy => policy.RequireService("billing"));
        });
        var caller = await _apps.StartCallerAsync(service);
        var allowed = caller.Configuration["Konsul:Mesh:Service"];
        var client = caller.CreateClient();

        Assert.Equal(schemes == "" ? allowed : "nobody", await client.GetStringAsync($"http://{service}/user"));
        Assert.Equal(allowed, await client.GetStringAsync($"http://{service}/named"));
        Assert.Equal(HttpStatusCode.Forbidden, (await client.GetAsync($"http://{service}/wrong")).StatusCode);
    }

    private static void Add(IServiceCollection services, string schemes)
    {
        var authentication = services.AddAuthorization().AddAuthentication();
        foreach (var scheme in schemes.Split(' ', StringSplitOptions.RemoveEmptyEntries))
        {
            _ = scheme switch
            {
                "cookie" => authentication.AddCookie(),
                "jwt" => authentication.AddJwtBearer(),
                "bearer" => authentication.AddBearerToken(),
                "oauth" => authentication.AddOAuth("oauth", "Example", options =>
                {
                    (options.ClientId, options.ClientSecret, options.CallbackPath) = ("id", "secret", "/signin");
                    (options.AuthorizationEndpoint, options.TokenEndpoint) = ("https://login.test/a", "https://login.test/t");
                    options.SignInScheme = "Cookies";
                }),
                "identity" => services.AddAuthentication(IdentityConstants.ApplicationScheme).AddIdentityCookies(),
                _ => (object)services.AddOpenIddict().AddServer(server => server
                    .EnableDegradedMode()
                    .AllowClientCredentialsFlow()
                    .SetTokenEndpointUris("token")
                    .AddEphemeralEncryptionKey()
                    .AddEphemeralSigningKey()
                    .AddEventHandler<OpenIddictServerEvents.ValidateTokenRequestContext>(on => on.UseInlineHandler(_ => default))
                    .UseAspNetCore()),
            };
        }
    }

    private static async Task<(string Listed, string Defaults)> DescribeAsync(WebApplication app)
    {
        var schemes = app.Services.GetRequiredService<IAuthenticationSchemeProvider>();

        // OpenIddict adds a scheme with a random name, so that its own does not become the default.
        var listed = (await schemes.GetAllSchemesAsync()).Select(scheme => Guid.TryParse(scheme.Name, out _) ? "random" : scheme.Name);
        AuthenticationScheme?[] defaults =
        [
            await schemes.GetDefaultAuthenticateSchemeAsync(), await schemes.GetDefaultChallengeSchemeAsync(),
            await schemes.GetDefaultForbidSchemeAsync(),
        ];
        return (string.Join(' ', listed), string.Join(' ', defaults.Select(scheme => scheme?.Name)));
    }
}
