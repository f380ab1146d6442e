using System.Collections.Concurrent;
using System.Diagnostics;

namespace Konsul.Mesh.TestKit.Neighbors;

/// <summary>
/// Well-behaved clients that run until they are disposed: an event stream, POSTs, unary gRPC calls, a bidirectional gRPC stream, a
/// long TCP connection and short ones. None of them retries, and each stops at its first failure.
/// </summary>
public sealed class Bystanders : IAsyncDisposable
{
    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(10);
    private static readonly TimeSpan CallTimeout = TimeSpan.FromSeconds(30);

    /// <summary>A gRPC message of 100 bytes with its prefix.</summary>
    private static readonly byte[] Message = [0, 0, 0, 0, 100, .. Enumerable.Range(0, 100).Select(i => (byte)i)];

    private readonly NeighborPorts _ports;
    private readonly CancellationTokenSource _stop = new();
    private readonly ConcurrentQueue<string> _failures = new();
    private readonly ConcurrentQueue<TimeSpan> _latencies = new();
    private readonly ConcurrentDictionary<string, int> _calls = new();
    private readonly Dictionary<string, Task> _clients;

    public Bystanders(NeighborPorts ports)
    {
        _ports = ports;
        var clients = new Dictionary<string, Func<string, Task>>
        {
            ["event stream"] = ReadEventsAsync,
            ["POST"] = PostAsync,
            ["unary gRPC"] = CallUnaryAsync,
            ["gRPC stream"] = EchoOverGrpcAsync,
            ["long TCP"] = EchoOverOneConnectionAsync,
            ["short TCP"] = name => RepeatAsync(name, EchoOverNewConnectionAsync),
        };
        _clients = clients.ToDictionary(client => client.Key, client => RunAsync(client.Key, client.Value));
    }

    public IReadOnlyCollection<string> Failures => _failures;

    /// <returns>Null if each kind of call succeeds; otherwise the failures.</returns>
    public static async Task<string?> ProbeAsync(NeighborPorts ports)
    {
        await using var bystanders = new Bystanders(ports);
        await bystanders.NextCallsAsync();
        return bystanders.Failures.Count == 0 ? null : string.Join('\n', bystanders.Failures);
    }

    /// <summary>Waits until each client has failed, or has completed a call that it began after this one.</summary>
    public async Task NextCallsAsync()
    {
        var before = _clients.Keys.ToDictionary(name => name, name => _calls.GetValueOrDefault(name));
        while (_clients.Any(client => !client.Value.IsCompleted && _calls.GetValueOrDefault(client.Key) < before[client.Key] + 2))
        {
            await Task.Delay(Pause);
        }
    }

    /// <summary>The durations of the calls since it was last asked. The event stream has none.</summary>
    public IEnumerable<TimeSpan> TakeLatencies()
    {
        while (_latencies.TryDequeue(out var latency))
        {
            yield return latency;
        }
    }

    public async ValueTask DisposeAsync()
    {
        await _stop.CancelAsync();
        await Task.WhenAll(_clients.Values);
        _stop.Dispose();
    }

    private static async Task EchoAsync(Stream output, Stream input, CancellationToken cancel)
    {
        await output.WriteAsync(Message, cancel);
        await output.FlushAsync(cancel);
        var echo = new byte[Message.Length];
        await input.ReadExactlyAsync(echo, cancel);
        Verify(echo);
    }

    private static void Verify(byte[] echo)
    {
        if (!echo.SequenceEqual(Message))
        {
            throw new IOException("The echo differs from the message.");
        }
    }

    private async Task RunAsync(string name, Func<string, Task> client)
    {
        try
        {
            await Task.Run(() => client(name));
        }
        catch (Exception e)
        {
            if (!_stop.IsCancellationRequested)
            {
                _failures.Enqueue($"{name}: {e.Message} {e.InnerException?.Message}");
            }
        }
    }

    private async Task RepeatAsync(string name, Func<CancellationToken, Task> call, bool isTimed = true)
    {
        while (true)
        {
            using var limit = CancellationTokenSource.CreateLinkedTokenSource(_stop.Token);
            limit.CancelAfter(CallTimeout);
            var start = Stopwatch.GetTimestamp();
            await call(limit.Token);
            if (isTimed)
            {
                _latencies.Enqueue(Stopwatch.GetElapsedTime(start));
            }

            _calls.AddOrUpdate(name, 1, (_, count) => count + 1);
            await Task.Delay(Pause, _stop.Token);
        }
    }

    private async Task ReadEventsAsync(string name)
    {
        using var client = _ports.CreateHttpClient();
        using var response = await NeighborPorts.SendAsync(client, new HttpRequestMessage(HttpMethod.Get, NeighborApp.Ticks), _stop.Token);
        var (events, buffer) = (await response.Content.ReadAsStreamAsync(_stop.Token), new byte[4096]);
        await RepeatAsync(name, async cancel => await events.ReadAtLeastAsync(buffer, 1, throwOnEndOfStream: true, cancel), isTimed: false);
    }

    private async Task PostAsync(string name)
    {
        using var client = _ports.CreateHttpClient();
        await RepeatAsync(name, async cancel =>
        {
            using var request = new HttpRequestMessage(HttpMethod.Post, NeighborApp.Echo) { Content = new ByteArrayContent(Message) };
            using var response = await NeighborPorts.SendAsync(client, request, cancel);
            Verify(await response.Content.ReadAsByteArrayAsync(cancel));
        });
    }

    private async Task CallUnaryAsync(string name)
    {
        using var client = _ports.CreateGrpcClient();
        await RepeatAsync(name, async cancel =>
        {
            using var request = NeighborPorts.GrpcCall(NeighborApp.Echo, new ByteArrayContent(Message));
            using var response = await NeighborPorts.SendAsync(client, request, cancel);
            Verify(await response.Content.ReadAsByteArrayAsync(cancel));
            if (!response.TrailingHeaders.TryGetValues("grpc-status", out var status) || status.Single() != "0")
            {
                throw new IOException($"The call ended with {response.TrailingHeaders}");
            }
        });
    }

    private async Task EchoOverGrpcAsync(string name)
    {
        var opened = new TaskCompletionSource<Stream>(TaskCreationOptions.RunContinuationsAsynchronously);
        using var client = _ports.CreateGrpcClient();
        using var request = NeighborPorts.GrpcCall(NeighborApp.Echo, new StreamedMessages(async (stream, cancel) =>
        {
            // The app responds only after a message.
            await stream.WriteAsync(Message, cancel);
            await stream.FlushAsync(cancel);
            opened.SetResult(stream);
            await Task.Delay(Timeout.Infinite, cancel);
        }));
        using var response = await NeighborPorts.SendAsync(client, request, _stop.Token);
        var (output, input) = (await opened.Task.WaitAsync(_stop.Token), await response.Content.ReadAsStreamAsync(_stop.Token));
        await input.ReadExactlyAsync(new byte[Message.Length], _stop.Token);
        await RepeatAsync(name, cancel => EchoAsync(output, input, cancel));
    }

    private async Task EchoOverOneConnectionAsync(string name)
    {
        await using var connection = await NeighborPorts.ConnectAsync(_ports.Tcp, _stop.Token);
        await RepeatAsync(name, cancel => EchoAsync(connection, connection, cancel));
    }

    private async Task EchoOverNewConnectionAsync(CancellationToken cancel)
    {
        await using var connection = await NeighborPorts.ConnectAsync(_ports.Tcp, cancel);
        await EchoAsync(connection, connection, cancel);
    }
}
