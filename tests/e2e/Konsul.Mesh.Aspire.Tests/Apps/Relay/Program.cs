using System.Net.Sockets;

var builder = WebApplication.CreateBuilder(args);
if (builder.Configuration["WITHOUT_LIBRARY"] is not null)
{
    builder.Build().Run();
    return;
}

builder.AddServiceDefaults();

var app = builder.Build();
app.MapDefaultEndpoints();
app.MapGet("/caller", (HttpRequest request) => request.Headers["x-forwarded-client-cert"].ToString());
app.MapGet("/pid", () => $"{Environment.ProcessId}");
app.MapGet("/status/{status}", (int status) => Results.StatusCode(status));
app.MapGet("/variable/{name}", (string name) => Environment.GetEnvironmentVariable(name) ?? "");
app.MapGet("/call", async (string url, IHttpClientFactory clients) =>
{
    using var response = await clients.CreateClient().GetAsync(url);
    return $"{(int)response.StatusCode} {await response.Content.ReadAsStringAsync()}";
});
app.MapGet("/greeting", async (IConfiguration configuration) =>
{
    var address = new Uri(configuration.GetConnectionString("greeting")!);
    using var client = new TcpClient();
    await client.ConnectAsync(address.Host, address.Port);
    using var reader = new StreamReader(client.GetStream());
    return await reader.ReadLineAsync();
});
app.Run();
