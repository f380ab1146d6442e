// The app of the library scenario. It says who called it, and calls the URL that the test gives it.
#:sdk Microsoft.NET.Sdk.Web
#:project ../../../client/Konsul.Mesh.AspNetCore
#:property ProjectType=support
#:property PublishAot=false

using System.Security.Claims;
using Konsul.Mesh.AspNetCore;

var builder = WebApplication.CreateSlimBuilder(args);
builder.Logging.AddFilter("Microsoft", LogLevel.Warning).AddFilter("System", LogLevel.Warning);
builder.AddKonsulMesh();
builder.Services.AddHttpClient();
var app = builder.Build();
var isReady = true;

app.MapGet("/", (ClaimsPrincipal caller) => $"{Environment.MachineName} called by {caller.Identity?.Name}");
app.MapGet("/ready", () => isReady ? Results.Ok() : Results.StatusCode(StatusCodes.Status503ServiceUnavailable));
app.MapGet("/unready", () => { isReady = false; });
app.MapGet("/call", async (string url, HttpClient http) =>
{
    try
    {
        using var response = await http.GetAsync(url);
        return $"{(int)response.StatusCode} {await response.Content.ReadAsStringAsync()}";
    }
    catch (HttpRequestException e)
    {
        return $"failed: {e.Message}";
    }
});

await app.RunAsync();
