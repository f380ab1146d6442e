using System.Diagnostics;
using System.Globalization;
using Grpc.Core;
using Grpc.Net.Client;
using Microsoft.AspNetCore.Builder;
using Microsoft.Extensions.DependencyInjection;

namespace Konsul.Mesh.Bench.App;

/// <summary>Calls the server in a closed loop when the benchmark asks, and responds with "CALLS P50 P99", in microseconds.</summary>
internal sealed class LoadClient(HttpClient http, CallInvoker grpc)
{
    /// <summary>Latencies are counted per microsecond, up to this.</summary>
    private const int MaxMicroseconds = 50_000;

    private readonly int[] _latencies = new int[MaxMicroseconds + 1];

    public static async Task RunAsync(WebApplicationBuilder builder)
    {
        await using var app = builder.Build();
        using var http = app.Services.GetRequiredService<IHttpClientFactory>().CreateClient();
        http.BaseAddress = new Uri(app.Configuration["Target"]!);
        var handler = app.Services.GetRequiredService<IHttpMessageHandlerFactory>().CreateHandler("grpc");
        using var channel = GrpcChannel.ForAddress(app.Configuration["Target"]!, new GrpcChannelOptions { HttpHandler = handler });
        var client = new LoadClient(http, channel.CreateCallInvoker());
        app.MapGet("/run/{protocol}", (string protocol, int callers, int milliseconds, bool? pauses) =>
            client.RunAsync(protocol, callers, milliseconds, pauses ?? false));
        app.MapGet("/collect/{protocol}", (string protocol) => client.CollectGarbageAsync(protocol));
        await app.RunAsync();
    }

    private async Task CollectGarbageAsync(string protocol)
    {
        await (protocol == "grpc" ? CallGrpcAsync(EchoServer.Collect) : http.GetByteArrayAsync(EchoServer.CollectPath));
        EchoServer.CollectGarbage();
    }

    /// <param name="pauses">Whether a caller waits for the next timer tick after each call, so that all threads fall asleep.</param>
    private async Task<string> RunAsync(string protocol, int callers, int milliseconds, bool pauses)
    {
        Array.Clear(_latencies);
        Func<Task<byte[]>> call = protocol == "grpc" ? () => CallGrpcAsync(EchoServer.Echo) : () => http.GetByteArrayAsync(EchoServer.Path);
        var started = Stopwatch.GetTimestamp();

        // The calls must not be spans of the request that asked for them.
        Activity.Current = null;
        await Task.WhenAll(Enumerable.Range(0, callers).Select(_ => Task.Run(LoopAsync)));
        var calls = _latencies.Sum();
        return string.Create(CultureInfo.InvariantCulture, $"{calls} {Percentile(calls / 2)} {Percentile(calls - (calls / 100))}");

        async Task LoopAsync()
        {
            while (Stopwatch.GetElapsedTime(started).TotalMilliseconds < milliseconds)
            {
                var sent = Stopwatch.GetTimestamp();
                var response = await call();
                var microseconds = (int)Math.Min(Stopwatch.GetElapsedTime(sent).TotalMicroseconds, MaxMicroseconds);
                Interlocked.Increment(ref _latencies[microseconds]);
                if (response.Length != EchoServer.Payload.Length)
                {
                    throw new InvalidDataException($"The response has {response.Length} bytes.");
                }

                if (pauses)
                {
                    await Task.Delay(TimeSpan.FromMilliseconds(1));
                }
            }
        }
    }

    private async Task<byte[]> CallGrpcAsync(Method<byte[], byte[]> method)
    {
        using var call = grpc.AsyncUnaryCall(method, host: null, default, EchoServer.Payload);
        return await call.ResponseAsync;
    }

    private int Percentile(int rank)
    {
        var microseconds = 0;
        for (var seen = _latencies[0]; seen < rank; seen += _latencies[microseconds])
        {
            microseconds++;
        }

        return microseconds;
    }
}
