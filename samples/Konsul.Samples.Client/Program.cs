using Konsul.Mesh.Client;
using Konsul.Samples.Client;

using var logs = LoggerFactory.Create(logging => logging.AddConsole());
using var konsul = new KonsulClient(new() { LoggerFactory = logs });

var builder = WebApplication.CreateBuilder(args);
builder.Configuration.AddKonsul(konsul, "sample");
builder.Services.AddKonsulServiceDiscovery(konsul, _ => new() { PreferLocal = true });
builder.Services.ConfigureHttpClientDefaults(http => http.AddServiceDiscovery());
builder.Services.AddSingleton(konsul).AddHostedService<Scheduler>();

var app = builder.Build();
app.MapGet("/greeting", (IConfiguration configuration) => configuration["Greeting"] ?? "sample/Greeting is not set");
app.MapGet("/call/greeter", (HttpClient http) => http.GetStringAsync("http://greeter/greeting"));
app.Run();
