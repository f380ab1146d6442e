using System.Net;
using System.Security.Claims;
using Konsul.Mesh.AspNetCore;
using Konsul.Mesh.TestKit.Apps;
using Microsoft.AspNetCore.Authorization;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.HttpOverrides;
using Microsoft.Extensions.DependencyInjection;
using static Konsul.Mesh.EndToEnd.Tests.InProcess.InProcessFixture;

namespace Konsul.Mesh.EndToEnd.Tests.InProcess;

/// <summary>The calling service changes nothing about local pages, caching or status codes.</summary>
[Collection(nameof(InProcessMesh))]
public sealed class CallerTests(InProcessFixture fixture)
{
    [Fact]
    public async Task Caller_DoesNotLookLocal_AndItsForwardedHeadersCount()
    {
        await using var pair = await fixture.StartPairAsync(app =>
        {
            app.UseForwardedHeaders(new() { ForwardedHeaders = ForwardedHeaders.XForwardedFor | ForwardedHeaders.XForwardedProto });
            app.MapGet("/local", (HttpContext context) => IsLocal(context.Connection));
            app.MapGet("/client", (HttpContext context) => $"{context.Request.Scheme} {context.Connection.RemoteIpAddress}");
        });

        Assert.Equal("false", await pair.Http.GetStringAsync("/local"));
        pair.Http.DefaultRequestHeaders.Add("X-Forwarded-For", "203.0.113.7");
        pair.Http.DefaultRequestHeaders.Add("X-Forwarded-Proto", "https");
        Assert.Equal("https 203.0.113.7", await pair.Http.GetStringAsync("/client"));

        static bool IsLocal(ConnectionInfo connection) =>
            IPAddress.IsLoopback(connection.RemoteIpAddress!) || connection.RemoteIpAddress!.Equals(connection.LocalIpAddress);
    }

    [Fact]
    public async Task Delete_ThatTheAppReadBeforeItHungUp_ArrivesOnce()
    {
        var arrivals = 0;
        await using var pair = await fixture.StartPairAsync(app => app.MapDelete("/order", (HttpContext context) =>
        {
            Interlocked.Increment(ref arrivals);
            context.Abort();
        }));

        using var response = await pair.Http.DeleteAsync("/order");

        Assert.Equal((HttpStatusCode.BadGateway, 1), (response.StatusCode, arrivals));
    }

    [Theory]
    [InlineData("0", "127.0.0.9", "127.0.0.9")]
    [InlineData("1", "127.0.0.9", "127.0.0.9")]
    [InlineData("1", "system", "127.0.0.1")]
    public async Task Sidecar_WithAnAppSourceAddress_ConnectsFromIt(string eventLoops, string source, string seen)
    {
        await using var behind = await FakeApp.StartAsync(context => context.Response.WriteAsync($"{context.Connection.RemoteIpAddress}"));
        var (web, api) = (fixture.NewName("web"), fixture.NewName("api"));
        await fixture.Mesh.Server.SetIntentionAsync(web, api, "allow");
        await fixture.Mesh.AddSidecarAsync(api, api, behind.Port, "--app-source-addr", source, "--event-loops", eventLoops);
        await using var app = await fixture.StartAsync(web);

        await UntilStatusAsync(ClientOf(app, api), "/", HttpStatusCode.OK);

        Assert.Equal(seen, await ClientOf(app, api).GetStringAsync("/"));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task OutputCache_StoresWhatDoesNotDependOnTheCaller(bool byBasePolicy)
    {
        var runs = 0;
        await using var pair = await fixture.StartPairAsync(
            app =>
            {
                app.Use((context, next) =>
                {
                    context.Items["tenant"] = context.Request.Path == "/cached/early" ? context.User.Identity!.Name : null;
                    return next(context);
                });
                app.UseOutputCache();
                var group = byBasePolicy ? app.MapGroup("/cached") : app.MapGroup("/cached").CacheOutput();
                group.MapGet("/public", () => ++runs);
                group.MapGet("/user", (ClaimsPrincipal user) => $"{user.Identity!.Name} {++runs}");
                group.MapGet("/caller", (HttpContext context) => $"{context.GetMeshCaller()!.Identity!.Name} {++runs}");
                group.MapGet("/guarded", () => ++runs).RequireAuthorization();
                group.MapGet("/early", (HttpContext context) => $"{context.Items["tenant"]} {++runs}");
                group.MapGet("/in-code", async (HttpContext context, IAuthorizationService authorization) =>
                {
                    var policy = new AuthorizationPolicyBuilder().RequireService("billing").Build();
                    return $"{(await authorization.AuthorizeAsync(context.User, context, policy)).Succeeded} {++runs}";
                });
                app.MapGet("/plain", (ClaimsPrincipal user) => user.Identity!.IsAuthenticated);
            },
            builder => builder.Services.AddAuthorization().AddOutputCache(options => options.AddBasePolicy(policy =>
                policy.With(context => byBasePolicy && context.HttpContext.Request.Path.StartsWithSegments("/cached")))));

        Assert.Equal("1, 1", await TwiceAsync("/cached/public"));
        Assert.Equal($"{pair.WebName} 2, {pair.WebName} 3", await TwiceAsync("/cached/user"));
        Assert.Equal($"{pair.WebName} 4, {pair.WebName} 5", await TwiceAsync("/cached/caller"));
        Assert.Equal("6, 7", await TwiceAsync("/cached/guarded"));
        Assert.Equal($"{pair.WebName} 8, {pair.WebName} 9", await TwiceAsync("/cached/early"));
        Assert.Equal("False 10, False 11", await TwiceAsync("/cached/in-code"));
        Assert.Equal("true", await pair.Http.GetStringAsync("/plain"));

        async Task<string> TwiceAsync(string path) => $"{await pair.Http.GetStringAsync(path)}, {await pair.Http.GetStringAsync(path)}";
    }

    [Fact]
    public async Task OutputCache_BeforeRouting_StoresNothingThatNeedsAuthorization()
    {
        var runs = 0;
        await using var pair = await fixture.StartPairAsync(
            app =>
            {
                app.UseOutputCache().UseRouting().UseAuthorization();
                app.MapGet("/guarded", () => ++runs).RequireAuthorization();
            },
            builder => builder.Services.AddAuthorization().AddOutputCache(options => options.AddBasePolicy(policy => policy.Cache())));

        Assert.Equal("1", await pair.Http.GetStringAsync("/guarded"));
        Assert.Equal("2", await pair.Http.GetStringAsync("/guarded"));
    }

    [Fact]
    public async Task RequireService_BesideAnotherScheme_ForbidsTheWrongServiceAndChallengesTheRightOne()
    {
        var web = "";
        await using var pair = await fixture.StartPairAsync(
            app =>
            {
                app.MapGet("/wrong", () => "ok").RequireAuthorization(policy => policy.RequireService("billing"));
                app.MapGet("/both", () => "ok").RequireAuthorization(policy => policy.RequireService(web).RequireAuthenticatedUser());
            },
            builder => builder.Services.AddAuthorization().AddAuthentication().AddBearerToken(),
            (builder, _) => web = builder.Configuration["Konsul:Mesh:Service"]!);

        Assert.Equal(HttpStatusCode.Forbidden, (await pair.Http.GetAsync("/wrong")).StatusCode);
        Assert.Equal(HttpStatusCode.Unauthorized, (await pair.Http.GetAsync("/both")).StatusCode);
    }

    [Fact]
    public async Task TestCaller_InAnAppThatJoins_FailsTheStart()
    {
        var builder = fixture.CreateBuilder(fixture.NewName("api"));
        builder.Services.AddKonsulTestCaller(_ => "admin");
        await using var app = builder.Build();

        var failure = await Assert.ThrowsAsync<InvalidOperationException>(() => app.StartAsync());

        Assert.Contains("needs Konsul:Mesh:Enabled to be false", failure.Message);
    }
}
