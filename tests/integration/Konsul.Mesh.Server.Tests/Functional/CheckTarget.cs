using System.Globalization;
using Konsul.Mesh.TestKit.Apps;
using Microsoft.AspNetCore.Http;

namespace Konsul.Mesh.Server.Tests.Functional;

/// <summary>A health check target with a scripted response. It counts requests and keeps the last headers.</summary>
internal sealed class CheckTarget : IAsyncDisposable
{
    private FakeApp _app = null!;
    private int _requests;

    public volatile int Status = 200;

    public string? Location { get; set; }

    public int Requests => Volatile.Read(ref _requests);

    public IReadOnlyDictionary<string, string> LastHeaders { get; private set; } = new Dictionary<string, string>();

    public int Port => _app.Port;

    public string Url => string.Create(CultureInfo.InvariantCulture, $"http://127.0.0.1:{Port}");

    public static async Task<CheckTarget> StartAsync(int port = 0)
    {
        var target = new CheckTarget();
        target._app = await FakeApp.StartAsync(target.RespondAsync, port: port);
        return target;
    }

    public async Task UntilAskedAsync(int times)
    {
        using var deadline = new CancellationTokenSource(TimeSpan.FromSeconds(30));
        while (Requests < times)
        {
            Assert.False(deadline.IsCancellationRequested, $"asked {Requests} times, not {times}");
            await Task.Delay(20);
        }
    }

    public ValueTask DisposeAsync() => _app.DisposeAsync();

    private Task RespondAsync(HttpContext http)
    {
        LastHeaders = http.Request.Headers.ToDictionary(h => h.Key, h => h.Value.ToString(), StringComparer.OrdinalIgnoreCase);
        Interlocked.Increment(ref _requests);
        http.Response.StatusCode = Status;
        if (Location is not null)
            http.Response.Headers.Location = Location;
        return Status == 200 ? http.Response.WriteAsync("fine") : Task.CompletedTask;
    }
}
