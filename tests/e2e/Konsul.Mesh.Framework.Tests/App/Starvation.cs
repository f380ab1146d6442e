namespace App;

/// <summary>Routes that block threads, as a synchronous database driver does. SlowAppTests starves the pool with them.</summary>
public static class Starvation
{
    public static void Map(WebApplication app)
    {
        app.MapPost("/block", (DateTimeOffset until) =>
        {
            SleepUntil(until);
            return Environment.ProcessId;
        });
        app.MapPost("/call-and-starve", CallAndStarveAsync);
    }

    private static void SleepUntil(DateTimeOffset until) =>
        Thread.Sleep(TimeSpan.FromTicks(Math.Max(0, (until - DateTimeOffset.UtcNow).Ticks)));

    /// <summary>Runs out of threads while it waits for a slow call.</summary>
    private static async Task<IResult> CallAndStarveAsync(string service, DateTimeOffset until, IHttpClientFactory clients)
    {
        var call = clients.CreateClient().PostAsync($"http://{service}/block?until={Uri.EscapeDataString($"{until:O}")}", null);
        await Task.Delay(TimeSpan.FromMilliseconds(100));
        for (var i = 0; i < 200; i++)
        {
            ThreadPool.QueueUserWorkItem(SleepUntil, until, preferLocal: false);
        }

        using var response = await call;
        return Results.Text(await response.Content.ReadAsStringAsync(), statusCode: (int)response.StatusCode);
    }
}
