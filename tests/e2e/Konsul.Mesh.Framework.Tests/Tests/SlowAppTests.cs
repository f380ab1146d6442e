using System.Net;

namespace FrameworkTests;

/// <summary>An app that is paused or out of threads is slow, and its calls wait as they would without the mesh.</summary>
public sealed class SlowAppTests(Sites sites) : IAsyncDisposable
{
    /// <summary>Longer than a link waits for the reply to a PING.</summary>
    private static readonly TimeSpan Stall = TimeSpan.FromSeconds(32);

    private readonly LocalApps _apps = new(sites);

    public ValueTask DisposeAsync() => _apps.DisposeAsync();

    /// <summary>They run together, because each only waits.</summary>
    [Fact]
    public async Task Calls_ThroughAStall_AllSucceed()
    {
        var results = await Task.WhenAll(
            StarveAsync(instances: 1), StarveAsync(instances: 2), StarveCallerAsync(),
            PauseCalleeAsync(hasLink: true), PauseCalleeAsync(hasLink: false), PauseCallerAsync());

        Assert.All(results, result => Assert.True(result == "OK", result));
    }

    private static async Task<string> StatusOfAsync(Task<HttpResponseMessage> call)
    {
        using var response = await call;
        return response.StatusCode == HttpStatusCode.OK ? "OK" : $"{response.StatusCode}: {await response.Content.ReadAsStringAsync()}";
    }

    private static Task<string> BlockAsync(HttpClient client, string origin, DateTimeOffset until) =>
        StatusOfAsync(client.PostAsync($"{origin}/block?until={Uri.EscapeDataString($"{until:O}")}", null));

    private async Task<string> StarveAsync(int instances)
    {
        var service = LocalApps.NewName();
        for (var i = 0; i < instances; i++)
        {
            sites.StartBack($"{service}-{i}", service);
        }

        var client = (await _apps.StartCallerAsync(service)).CreateClient();
        HashSet<string> reached = [];
        await sites.Programs.EventuallyAsync(async () =>
        {
            using var response = await client.PostAsync($"http://{service}/block?until=2000-01-01", null);
            reached.Add(await response.EnsureSuccessStatusCode().Content.ReadAsStringAsync());
            Assert.Equal(instances, reached.Count);
        });

        var until = DateTimeOffset.UtcNow + Stall;
        var statuses = await Task.WhenAll(Enumerable.Range(0, 200).Select(_ => BlockAsync(client, $"http://{service}", until)));
        return string.Join(", ", statuses.Distinct());
    }

    /// <summary>The callee has a second instance, so a caller that blamed the first for the silence would give it up.</summary>
    private async Task<string> StarveCallerAsync()
    {
        var caller = LocalApps.NewName();
        var callee = LocalApps.NewName();
        await sites.AllowAsync(caller, callee);
        sites.StartBack(caller, caller);
        sites.StartBack($"{callee}-0", callee);
        sites.StartBack($"{callee}-1", callee);
        var client = (await _apps.StartCallerAsync(caller)).CreateClient();
        var route = $"http://{caller}/call-and-starve?service={callee}";
        HashSet<string> reached = [];
        await sites.Programs.EventuallyAsync(async () =>
        {
            using var response = await client.PostAsync($"{route}&until=2000-01-01", null);
            reached.Add(await response.EnsureSuccessStatusCode().Content.ReadAsStringAsync());
            Assert.Equal(2, reached.Count);
        });

        var until = DateTimeOffset.UtcNow + Stall;
        return await StatusOfAsync(client.PostAsync($"{route}&until={Uri.EscapeDataString($"{until:O}")}", null));
    }

    private async Task<string> PauseCalleeAsync(bool hasLink)
    {
        var service = LocalApps.NewName();
        sites.StartBack(service, service);
        var caller = await _apps.StartCallerAsync(service);
        caller = hasLink ? caller : await _apps.StartAsync(caller.Configuration["Konsul:Mesh:Service"]);

        var pause = sites.Programs.PauseAsync($"{service} back", Stall);
        await Task.Delay(TimeSpan.FromSeconds(1));
        var status = await BlockAsync(caller.CreateClient(), $"http://{service}", DateTimeOffset.UtcNow);
        await pause;
        return status;
    }

    /// <summary>Front is paused while it is called by the gateway, and while it waits for back.</summary>
    private async Task<string> PauseCallerAsync()
    {
        var call = BlockAsync(Sites.ClientOf(sites.Meshed), "/forwarded", DateTimeOffset.UtcNow + Stall);
        await Task.Delay(TimeSpan.FromSeconds(3));
        await sites.Programs.PauseAsync("meshed front", Stall);
        var status = await call;
        await sites.Programs.EventuallyAsync(() => Sites.ClientOf(sites.Meshed).GetStringAsync("/call/up"));
        return status;
    }
}
