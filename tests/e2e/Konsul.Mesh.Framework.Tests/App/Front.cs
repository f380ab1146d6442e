using System.Security.Claims;
using App.Components;
using Grpc.Health.V1;
using Hangfire;
using Konsul.Mesh.AspNetCore;
using Microsoft.AspNetCore.Authentication;
using Microsoft.AspNetCore.Http.Connections;
using Microsoft.AspNetCore.HttpOverrides;
using Microsoft.AspNetCore.RateLimiting;
using Microsoft.AspNetCore.SignalR.Client;
using Yarp.ReverseProxy.Configuration;
using Yarp.ReverseProxy.Forwarder;

namespace App;

/// <summary>A site for people, which calls the back with each of the framework's clients.</summary>
public static class Front
{
    public static WebApplication Build(WebApplicationBuilder builder)
    {
        var back = builder.Configuration["Back"]!;
        AddPages(builder.Services, back);
        builder.Services.AddHttpClient("back", client => client.BaseAddress = new Uri(back));
        builder.Services.AddGrpcClient<Health.HealthClient>(options => options.Address = new Uri(builder.Configuration["BackGrpc"]!));
        AddProxy(builder.Services, back);

        var app = builder.Build();

        // Before the forwarded headers, which would name the test's own loopback address.
        app.UseHangfireDashboard();
        app.UseForwardedHeaders(new() { ForwardedHeaders = ForwardedHeaders.XForwardedFor | ForwardedHeaders.XForwardedProto });
        app.UseAuthentication().UseAuthorization().UseRateLimiter().UseAntiforgery();
        MapPages(app);
        MapCalls(app, back);
        return app;
    }

    private static void AddPages(IServiceCollection services, string back)
    {
        services.AddControllersWithViews();
        services.AddRazorPages();
        services.AddRazorComponents().AddInteractiveServerComponents();
        services.AddHangfire(hangfire => hangfire.UseInMemoryStorage());
        services.AddAuthentication("Cookies").AddCookie(cookie => cookie.LoginPath = "/login").AddJwtBearer(jwt =>
        {
            jwt.Authority = back;
            jwt.Audience = "front";
            jwt.RequireHttpsMetadata = false;
        });
        services.AddRateLimiter(limiter => limiter.AddFixedWindowLimiter("twice", window =>
        {
            window.PermitLimit = 2;
            window.Window = TimeSpan.FromHours(1);
        }).RejectionStatusCode = StatusCodes.Status429TooManyRequests);
    }

    /// <summary>The probes use the cluster's client before any request does.</summary>
    private static void AddProxy(IServiceCollection services, string back)
    {
        var route = new RouteConfig
        {
            RouteId = "back",
            ClusterId = "back",
            Match = new() { Path = "/proxied/{**rest}" },
            Transforms = [new Dictionary<string, string> { ["PathRemovePrefix"] = "/proxied" }],
        };
        var cluster = new ClusterConfig
        {
            ClusterId = "back",
            Destinations = new Dictionary<string, DestinationConfig> { ["only"] = new() { Address = back } },
            HealthCheck = new() { Active = new() { Enabled = true, Path = "/up", Interval = TimeSpan.FromSeconds(1) } },
        };
        services.AddReverseProxy().LoadFromMemory([route], [cluster]).ConfigureHttpClient((_, handler) => handler.UseProxy = false);
    }

    private static void MapPages(WebApplication app)
    {
        app.MapControllers();
        app.MapRazorPages();
        app.MapRazorComponents<Root>().AddInteractiveServerRenderMode();
        app.MapGet("/login", async (HttpContext context, string returnUrl) =>
        {
            await context.SignInAsync(new ClaimsPrincipal(new ClaimsIdentity([new(ClaimTypes.Name, "customer")], "Cookies")));
            return Results.LocalRedirect(returnUrl);
        });
        app.MapGet("/account", (ClaimsPrincipal user) => user.Identity!.Name).RequireAuthorization();
        app.MapGet("/bearer", (ClaimsPrincipal user) => user.FindFirstValue(ClaimTypes.NameIdentifier))
            .RequireAuthorization(policy => policy.AddAuthenticationSchemes("Bearer").RequireAuthenticatedUser());
        app.MapGet("/limited", () => "ok").RequireRateLimiting("twice");
        app.MapGet("/client", (HttpContext context) => $"{context.Connection.RemoteIpAddress}");
    }

    private static void MapCalls(WebApplication app, string back)
    {
        app.MapReverseProxy();
        app.MapForwarder("/forwarded/{**rest}", back, "/{**rest}");
        var own = new HttpMessageInvoker(new SocketsHttpHandler { UseProxy = false });
        app.MapForwarder("/guarded/own-client", back, ForwarderRequestConfig.Empty, HttpTransformer.Default, own);
        app.MapGet("/call/{**rest}", async (string rest, IHttpClientFactory clients) =>
            Results.Text(await clients.CreateClient("back").GetStringAsync(rest), "application/json"));
        app.MapGet("/grpc", async (Health.HealthClient client) =>
        {
            using var watch = client.Watch(new() { Service = "self" });
            await watch.ResponseStream.MoveNext(default);
            return $"{(await client.CheckAsync(new() { Service = "self" })).Status} {watch.ResponseStream.Current.Status}";
        });
        app.MapGet("/signalr", async (HttpTransportType transport, bool skipNegotiation) =>
        {
            await using var hub = new HubConnectionBuilder().WithUrl($"{back}/hub", options =>
            {
                options.Transports = transport;
                options.SkipNegotiation = skipNegotiation;
                options.AccessTokenProvider = () => Task.FromResult<string?>("secret");
                options.WebSocketConfiguration = socket => socket.Proxy = new System.Net.WebProxy();
                if (app.Services.GetService<IKonsulMesh>() is { } mesh)
                {
                    options.UseKonsulMesh(mesh);
                }
            }).Build();
            await hub.StartAsync();
            return await hub.InvokeAsync<string>("Echo", "hello");
        });
    }
}
