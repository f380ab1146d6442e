using System.Security.Claims;
using System.Security.Cryptography;
using Konsul.Mesh.AspNetCore;
using Microsoft.EntityFrameworkCore;
using Microsoft.IdentityModel.JsonWebTokens;
using Microsoft.IdentityModel.Tokens;

namespace App;

/// <summary>A service without authentication. It has a database and caches, and issues the tokens that the front accepts.</summary>
public static class Back
{
    public const string Issuer = "https://issuer.test";

    private static readonly RsaSecurityKey Key = new(RSA.Create(2048)) { KeyId = "one" };
    private static int _runs;

    public static WebApplication Build(WebApplicationBuilder builder)
    {
        var database = $"Data Source={builder.Configuration["Database"] ?? ":memory:"}";
        builder.Services.AddDbContext<Catalog>(options => options.UseSqlite(database));
        builder.Services.AddHttpClient().AddAuthorization().AddOutputCache().AddResponseCaching().AddGrpc();
        builder.Services.AddGrpcHealthChecks(options => options.Services.Map("self", check => check.Name == "self"));
        var app = builder.Build();
        using (var scope = app.Services.CreateScope())
        {
            scope.ServiceProvider.GetRequiredService<Catalog>().Database.EnsureCreated();
        }

        app.UseResponseCaching();
        app.UseOutputCache();
        app.MapGrpcHealthChecksService();
        Starvation.Map(app);
        app.MapGet("/output-cached", () => Interlocked.Increment(ref _runs)).CacheOutput();
        app.MapGet("/response-cached", (HttpResponse response) =>
        {
            response.Headers.CacheControl = "public,max-age=600";
            return Interlocked.Increment(ref _runs);
        });
        app.MapPost("/items", async (Item item, Catalog catalog) =>
        {
            catalog.Add(item);
            await catalog.SaveChangesAsync();
            return Results.Created($"/items/{item.Id}", item);
        });
        app.MapGet("/items/{id}", (int id, Catalog catalog) => catalog.Set<Item>().SingleAsync(item => item.Id == id));
        app.MapGet("/reserve", (ClaimsPrincipal user) => user.Identity!.Name)
            .RequireAuthorization(policy => policy.RequireService("front"));
        app.MapGet("/guarded/{rule}", (string rule) => rule);
        app.MapGet("/context", Describe);
        MapIssuer(app);
        return app;
    }

    private static void MapIssuer(WebApplication app)
    {
        app.MapGet("/.well-known/openid-configuration", (HttpRequest request) =>
            new { issuer = Issuer, jwks_uri = $"{request.Scheme}://{request.Host}/keys" });
        app.MapGet("/keys", () =>
        {
            var key = JsonWebKeyConverter.ConvertFromRSASecurityKey(Key);
            return new { keys = new[] { new { kty = key.Kty, kid = key.Kid, n = key.N, e = key.E } } };
        });
        app.MapGet("/token", () => new JsonWebTokenHandler().CreateToken(new SecurityTokenDescriptor
        {
            Issuer = Issuer,
            Audience = "front",
            Claims = new Dictionary<string, object> { ["sub"] = "customer" },
            SigningCredentials = new(Key, SecurityAlgorithms.RsaSha256),
        }));
    }

    /// <summary>The keys are the names under which the guide lists a difference.</summary>
    private static Dictionary<string, string> Describe(HttpContext context)
    {
        var (request, connection) = (context.Request, context.Connection);
        var facts = new Dictionary<string, string>
        {
            ["Request.Host"] = $"{request.Host}",
            ["Request.Scheme"] = request.Scheme,
            ["Request.Protocol"] = request.Protocol,
            ["Request.Target"] = $"{request.Method} {request.PathBase}{request.Path}{request.QueryString}",
            ["Connection.RemoteIpAddress"] = $"{connection.RemoteIpAddress}",
            ["Connection.RemotePort"] = $"{connection.RemotePort > 0}",
            ["Connection.LocalIpAddress"] = $"{connection.LocalIpAddress}",
            ["Connection.LocalPort"] = $"{connection.LocalPort}",
            ["Connection.ClientCertificate"] = $"{connection.ClientCertificate}",
            ["User"] = $"{context.User.Identity?.IsAuthenticated} {context.User.Identity?.Name}",
        };
        foreach (var (name, value) in request.Headers.Where(header => header.Key != "Host"))
        {
            facts[name] = name == "traceparent" ? "present" : $"{value}";
        }

        return facts;
    }

    public sealed record Item(int Id, string Name);

    public sealed class Catalog(DbContextOptions<Catalog> options) : DbContext(options)
    {
        protected override void OnModelCreating(ModelBuilder modelBuilder) => modelBuilder.Entity<Item>();
    }
}
