using System.Diagnostics;
using System.Net;
using Konsul.Mesh.Model.Catalog;
using Konsul.Mesh.TestKit;
using Konsul.Mesh.TestKit.Apps;
using Microsoft.AspNetCore.Http;

namespace Konsul.Mesh.Proxy.Core.Tests.Outbound;

/// <summary>One of three instances goes bad under load, everything at its defaults. Rates and times are shown; what is asserted are counts that
/// hold on any machine.</summary>
public sealed class BadInstanceTests(ITestOutputHelper output)
{
    private const int Clients = 16;
    private const int Requests = 10_000;
    private const int WarmUp = 300;
    private readonly CertFactory _certs = new();
    private int _sent;
    private int _answered;

    [Fact]
    public async Task Requests_WithAnInstanceThatFails_LoseThoseBeforeItsEjectionOnly()
    {
        var result = await RunAsync(http =>
        {
            http.Response.StatusCode = StatusCodes.Status500InternalServerError;
            return Task.CompletedTask;
        });

        // Five consecutive failures, plus the requests in flight at the fifth. Fewer if earlier responses arrived in between.
        Assert.InRange(result.Failed, 1, 5 + Clients);
    }

    [Fact]
    [Trait("Suite", "long")]
    public async Task Requests_WithAnInstanceThatHangs_AreNotAllCaughtByIt()
    {
        var result = await RunAsync(http => Task.Delay(Timeout.Infinite, http.RequestAborted), ends: false);

        Assert.InRange(result.Failed, 1, Clients - 1);
    }

    [Fact]
    [Trait("Suite", "long")]
    public async Task Requests_WithAnInstanceThatIsSlow_MostlyGoElsewhere()
    {
        var result = await RunAsync(async http =>
        {
            var others = Volatile.Read(ref _answered) + 1000;
            while (Volatile.Read(ref _answered) < others && Volatile.Read(ref _sent) < Requests)
            {
                await Task.Delay(1, http.RequestAborted);
            }
        });

        Assert.Equal(0, result.Failed);
        Assert.InRange(result.Bad, 1, Requests / 20);
    }

    /// <param name="misbehave">The third instance's handler once the fault starts.</param>
    /// <param name="ends">Whether that handler ever responds.</param>
    private async Task<(int Failed, int Bad)> RunAsync(Func<HttpContext, Task> misbehave, bool ends = true)
    {
        var isBad = false;
        var (good, bad) = (0, 0);
        var last = 0L;
        await using var first = await FakeApp.SayingAsync("ok");
        await using var second = await FakeApp.SayingAsync("ok");
        await using var third = await FakeApp.StartAsync(http =>
        {
            if (!Volatile.Read(ref isBad))
            {
                return Task.CompletedTask;
            }

            Interlocked.Increment(ref bad);
            Volatile.Write(ref last, Stopwatch.GetTimestamp());
            return misbehave(http);
        });
        await using var api1 = await Sidecar.ForAppAsync(_certs, "api", first.Port);
        await using var api2 = await Sidecar.ForAppAsync(_certs, "api", second.Port);
        await using var api3 = await Sidecar.ForAppAsync(_certs, "api", third.Port);
        await using var web = await Sidecar.StartAsync(_certs, "web", time: new CountedTime());
        using var client = Sidecar.Client(
            await web.AddUpstreamAsync("api", ServiceProtocol.Http, ("a", api1.InboundPort), ("b", api2.InboundPort), ("c", api3.InboundPort)));
        using var stop = new CancellationTokenSource();

        async Task SendAsync(int until)
        {
            while (Interlocked.Increment(ref _sent) <= until)
            {
                using var response = await client.GetAsync("/", stop.Token);
                Interlocked.Add(ref good, response.StatusCode == HttpStatusCode.OK ? 1 : 0);
                Interlocked.Increment(ref _answered);
            }
        }

        await SendAsync(WarmUp);
        (_sent, good, _answered) = (0, 0, 0);
        Volatile.Write(ref isBad, true);
        var began = Stopwatch.GetTimestamp();
        var clients = Task.WhenAll(Enumerable.Range(0, Clients).Select(_ => Task.Run(() => SendAsync(Requests))));
        if (ends)
        {
            await clients;
        }
        else
        {
            var heard = web.Metrics.Retries.HedgesWon("api.default.dc1"); // met the bad instance, and were answered by another
            await Eventually.HoldsAsync(
                "every request is answered or caught",
                () => Task.FromResult(
                    Volatile.Read(ref _answered) + Volatile.Read(ref bad) - heard.Value == Requests ? null : $"{_answered} answered, {bad} caught, {heard.Value} of them let go, {_sent} sent"),
                TimeSpan.FromMinutes(3));
            await stop.CancelAsync();
            await Assert.ThrowsAnyAsync<OperationCanceledException>(() => clients);
        }

        var took = Stopwatch.GetElapsedTime(began);
        output.WriteLine(
            $"{100.0 * good / Requests:0.00} % good of {Requests} in {took.TotalSeconds:0.0} s; {bad} met the bad instance, the last after {Stopwatch.GetElapsedTime(began, last).TotalMilliseconds:0} ms");
        return (Requests - good, bad);
    }

    /// <summary>Advances on every read, so that latency depends on how many other requests complete, not on machine load.</summary>
    private sealed class CountedTime : TimeProvider
    {
        private long _looks;

        public override long TimestampFrequency => 10_000;

        public override long GetTimestamp() => Interlocked.Increment(ref _looks);
    }
}
