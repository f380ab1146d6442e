var builder = WebApplication.CreateBuilder(args);
builder.AddServiceDefaults();
builder.Services.AddProblemDetails();

var app = builder.Build();
app.UseExceptionHandler();
app.MapGet("/weatherforecast", () => new[] { new { Summary = "Drizzle" }, new { Summary = "Fog" } });
app.MapDefaultEndpoints();
app.Run();
