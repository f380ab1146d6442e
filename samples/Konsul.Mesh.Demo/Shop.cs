using Konsul.Mesh.TestKit;
using Konsul.Mesh.TestKit.Apps;

namespace Konsul.Mesh.Demo;

/// <summary>Gives the service map something to show until disposed: healthy calls, a service that sometimes fails, and a denial.</summary>
internal sealed class Shop : IAsyncDisposable
{
    private const int FailEvery = 12;

    private readonly CancellationTokenSource _stop = new();
    private readonly HttpClient _client = new();
    private readonly Task _calling;

    private Shop(string[] urls) =>
        _calling = Task.WhenAll(urls.Select((url, i) => CallAsync(url, TimeSpan.FromMilliseconds(60 + (70 * i)))));

    public static async Task<Shop> StartAsync(DemoMesh mesh)
    {
        var (ports, calls) = (FreePorts.Next(4), 0);
        var app = mesh.Keep(await FakeApp.SayingAsync("ok"));
        var flaky = mesh.Keep(await FakeApp.StartAsync(context =>
        {
            context.Response.StatusCode = Interlocked.Increment(ref calls) % FailEvery == 0 ? 500 : 200;
            return Task.CompletedTask;
        }));
        await mesh.Server.SetIntentionAsync("reports", "payments", "deny");
        await mesh.AddSidecarAsync("payments", "payments", flaky.Port, "--protocol", "http");
        await mesh.AddSidecarAsync("checkout", "checkout", app.Port, "--upstream", $"payments:{ports[0]}", "--upstream", $"api:{ports[1]}");
        await mesh.AddSidecarAsync(
            "reports", "reports", app.Port, "--upstream", $"checkout:{ports[2]}", "--upstream", $"payments:{ports[3]}");
        string[] paths = ["charge", "", "orders", "refunds"];
        return new Shop([mesh.Web.BaseAddress!.ToString(), .. paths.Select((path, i) => $"http://127.0.0.1:{ports[i]}/{path}")]);
    }

    public async ValueTask DisposeAsync()
    {
        await _stop.CancelAsync();
        await _calling.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        _client.Dispose();
        _stop.Dispose();
    }

    private async Task CallAsync(string url, TimeSpan interval)
    {
        using var timer = new PeriodicTimer(interval);
        while (await timer.WaitForNextTickAsync(_stop.Token))
        {
            try
            {
                (await _client.GetAsync(url, _stop.Token)).Dispose();
            }
            catch (HttpRequestException)
            {
                // The user may stop a program to see what happens.
            }
        }
    }
}
