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

    /// <summary>The sleep is the fault under test. An await would free the thread, and the pool makes up for a wait on a task.</summary>
    private static void SleepUntil(DateTimeOffset until)
    {
        var remaining = until - DateTimeOffset.UtcNow;
        if (remaining > TimeSpan.Zero)
        {
            Thread.Sleep(remaining);
        }
    }

    /// <summary>Runs out of threads while it waits for a slow call.</summary>
    private static async Task<IResult> CallAndStarveAsync(string service, DateTimeOffset until, IHttpClientFactory clients)
    {
        var call = clients.CreateClient().PostAsync($"http://{service}/block?until={Uri.EscapeDataString($"{until:O}")}", null);

        // The request needs a thread to leave, and nothing reports that it has.
        await Task.Delay(TimeSpan.FromMilliseconds(100));
        for (var i = 0; i < 200; i++)
        {
            ThreadPool.QueueUserWorkItem(SleepUntil, until, preferLocal: false);
        }

        using var response = await call;
        return Results.Text(await response.Content.ReadAsStringAsync(), statusCode: (int)response.StatusCode);
    }
}
