using System.Net;
using Konsul.Mesh.TestKit;
using Konsul.Mesh.TestKit.Apps;

namespace Konsul.Mesh.Demo.Steps;

internal sealed class FairQueueStep : IDemoStep
{
    private const int Workers = 2;
    private const int Seconds = 7;
    private const int FloodRate = 50;
    private const int QuietRate = 4;

    private static readonly TimeSpan Work = TimeSpan.FromMilliseconds(100);

    public string Title => "Fair queue: indexer floods search, and storefront loses no call";

    public async Task<IReadOnlyList<string>> RunAsync(DemoMesh mesh, CancellationToken cancellation)
    {
        var defaults = new { Kind = "service-defaults", Name = "search", Protocol = "http", ConcurrencyLimit = Workers };
        await mesh.Server.PutAsync("/v1/config", defaults);
        var app = mesh.Keep(await FakeApp.StartAsync(_ => Task.Delay(Work)));
        var idle = mesh.Keep(await FakeApp.SayingAsync("ok"));
        var ports = FreePorts.Next(2);
        await Task.WhenAll(
            mesh.AddSidecarAsync("search", "search", app.Port),
            mesh.AddSidecarAsync("indexer", "indexer", idle.Port, "--upstream", $"search:{ports[0]}"),
            mesh.AddSidecarAsync("storefront", "storefront", idle.Port, "--upstream", $"search:{ports[1]}"));
        using var indexer = await ClientAsync(ports[0], cancellation);
        using var storefront = await ClientAsync(ports[1], cancellation);

        var flooding = CountServedAsync(indexer, FloodRate, cancellation);
        var quietServed = await CountServedAsync(storefront, QuietRate, cancellation);
        var floodServed = await flooding;
        StepFailedException.Unless(quietServed == QuietRate * Seconds, $"only {quietServed} calls of storefront succeeded");
        StepFailedException.Unless(floodServed < FloodRate * Seconds, "no call of indexer was refused");
        return
        [
            $"search has ConcurrencyLimit: {Workers}, and serves {Workers / Work.TotalSeconds:0} calls a second",
            $"indexer sends {FloodRate} a second: {floodServed} of {FloodRate * Seconds} succeed, and the others get 503",
            $"storefront sends {QuietRate} a second: all {quietServed} succeed",
        ];
    }

    private static async Task<HttpClient> ClientAsync(int port, CancellationToken cancellation)
    {
        var client = new HttpClient { BaseAddress = new Uri($"http://127.0.0.1:{port}") };
        await Eventually.HoldsAsync("search is reached", () => IsServedAsync(client, cancellation), cancellation: cancellation);
        return client;
    }

    private static async Task<int> CountServedAsync(HttpClient client, int perSecond, CancellationToken cancellation)
    {
        var results = await Task.WhenAll(Enumerable.Range(0, perSecond * Seconds).Select(async number =>
        {
            await Task.Delay(TimeSpan.FromSeconds((double)number / perSecond), cancellation);
            return await IsServedAsync(client, cancellation);
        }));
        return results.Count(isServed => isServed);
    }

    private static async Task<bool> IsServedAsync(HttpClient client, CancellationToken cancellation)
    {
        using var response = await client.GetAsync("/", cancellation);
        return response.StatusCode == HttpStatusCode.OK;
    }
}
