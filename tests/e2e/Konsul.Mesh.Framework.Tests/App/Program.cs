using App;
using Konsul.Mesh.AspNetCore;
using Microsoft.Extensions.Diagnostics.HealthChecks;

var builder = WebApplication.CreateBuilder(args);
if (builder.Configuration.GetValue("WithLibrary", true))
{
    builder.AddKonsulMesh();
}

builder.Services.AddOpenApi();
builder.Services.AddSignalR();
builder.Services.AddHealthChecks()
    .AddCheck("self", () => HealthCheckResult.Healthy(), ["ready"])
    .AddCheck("diagnostic", () => HealthCheckResult.Unhealthy());
Telemetry.AddTo(builder.Services);

var app = builder.Configuration["Role"] == "front" ? Front.Build(builder) : Back.Build(builder);
app.MapHub<EchoHub>("/hub");
app.MapHealthChecks("/health");
app.MapGet("/up", () => "up");
Telemetry.Map(app);
app.Run();
