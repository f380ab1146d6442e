// A service that runs the mesh in its own process. It has no sidecar and no plaintext port.
//   dotnet run -- --Konsul:Mesh:Service orders --Konsul:Mesh:Server 127.0.0.1:8503
using System.Security.Claims;
using Konsul.Mesh.AspNetCore;
using Microsoft.AspNetCore.Authorization;

var builder = WebApplication.CreateSlimBuilder(args);
builder.Logging.SetMinimumLevel(LogLevel.Warning);
builder.AddKonsulMesh();
builder.Services.AddHttpClient();
builder.Services.AddAuthorizationBuilder().AddPolicy("storefront", policy => policy.RequireService("web"));
var app = builder.Build();

// Any service that intentions allow gets here. The name comes from the caller's certificate.
app.MapGet("/", (ClaimsPrincipal caller) => $"orders was called by {caller.Identity?.Name}");

// The host is a service's name: the library finds a healthy instance, and calls it over mTLS.
app.MapGet("/stock", (HttpClient http, CancellationToken cancellation) => http.GetStringAsync("http://api/", cancellation));

// Services other than web get 403.
app.MapGet("/refunds", [Authorize("storefront")] () => "no refunds are pending");

await app.RunAsync();
