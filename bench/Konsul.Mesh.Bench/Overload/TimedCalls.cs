namespace Konsul.Mesh.Bench.Overload;

/// <summary>Sends calls as a seeded Poisson process, whatever comes back. Times are seconds since this object was created.</summary>
internal sealed class TimedCalls(TimeProvider time) : IDisposable
{
    private readonly long _start = time.GetTimestamp();
    private readonly HttpClient _client = new(new SocketsHttpHandler { UseProxy = false }) { Timeout = TimeSpan.FromSeconds(2) };

    private double Now => time.GetElapsedTime(_start).TotalSeconds;

    public async Task<Call[]> SendAsync(Uri address, int perSecond, double from, double to, CancellationToken cancel)
    {
        var random = new Random(perSecond);
        List<Task<Call>> calls = [];
        for (var due = from; due < to; due -= Math.Log(1 - random.NextDouble()) / perSecond)
        {
            await Task.Delay(TimeSpan.FromSeconds(Math.Max(0, due - Now)), time, cancel);
            calls.Add(CallAsync(address, cancel));
        }

        return await Task.WhenAll(calls);
    }

    public void Dispose() => _client.Dispose();

    private async Task<Call> CallAsync(Uri address, CancellationToken cancel)
    {
        var sent = Now;
        try
        {
            using var response = await _client.GetAsync(address, cancel);
            return new Call(sent, Now, response.IsSuccessStatusCode);
        }
        catch (Exception e) when (e is HttpRequestException or TaskCanceledException)
        {
            return new Call(sent, Now, Succeeded: false);
        }
    }

    public readonly record struct Call(double Sent, double Ended, bool Succeeded);
}
