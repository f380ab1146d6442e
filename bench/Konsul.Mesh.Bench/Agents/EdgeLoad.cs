using System.Net;
using System.Net.Http.Json;
using System.Security.Cryptography;
using Konsul.Mesh.Bench.Control;
using Konsul.Mesh.Bench.Pairs;

namespace Konsul.Mesh.Bench.Agents;

/// <summary>What a site's apps and devices ask of its agent: lookups that fill the default cache, KV writes and heartbeats.</summary>
internal sealed class EdgeLoad(MqttDevices devices, string token, TimeProvider time, CancellationToken cancel) : IDisposable
{
    /// <summary>With the list of devices, these all but fill the cache of an agent with the default settings.</summary>
    private const int Lookups = 880;
    private const int ValueBytes = 750;

    private const int LookupsPerSecond = 50;
    private const int WritesPerSecond = 5;
    private const int WriteBytes = 1000;
    private const int HeartbeatSeconds = 30;
    private const int DeviceListSeconds = 10;

    private readonly HttpClient _http = AgentCluster.ClientWith(token);
    private int _nextLookup;
    private int _nextWrite;

    public Uri Agent { get; set; } = null!;

    /// <summary>The writes that the agent has acknowledged as queued.</summary>
    public Dictionary<string, string> Queued { get; } = [];

    public List<string> Failures { get; } = [];

    public Latencies Latencies { get; } = new();

    /// <summary>Creates what the lookups read: every second one is a service, and the others are keys.</summary>
    public static async Task SeedAsync(AgentCluster cluster)
    {
        for (var i = 0; i < Lookups; i++)
        {
            var instance = new { Node = $"far-{i % 20}", Address = "192.0.2.1", Service = new { Service = $"svc-{i}", Port = 80 } };
            await (i % 2 == 0
                ? cluster.PutAsync("catalog/register", JsonContent.Create(instance))
                : cluster.PutAsync($"kv/settings/{i}", new StringContent(RandomNumberGenerator.GetHexString(ValueBytes))));
        }
    }

    /// <summary>One second of the load. One device a second changes its status.</summary>
    public async Task RunSecondAsync(int second, bool writes)
    {
        for (var device = second % HeartbeatSeconds; device < MqttDevices.Count; device += HeartbeatSeconds)
        {
            var isWarning = device < HeartbeatSeconds && second / HeartbeatSeconds % 2 == 1;
            await devices.HeartbeatAsync(device, isWarning ? "warning" : "passing", cancel);
        }

        for (var i = 0; i < LookupsPerSecond; i++)
        {
            var lookup = _nextLookup++ % Lookups;
            await ReadAsync(lookup % 2 == 0 ? $"/v1/health/service/svc-{lookup}" : $"/v1/kv/settings/{lookup}?stale");
        }

        if (second % DeviceListSeconds == 0)
        {
            await ReadAsync($"/v1/health/service/{MqttDevices.Service}");
        }

        for (var i = 0; writes && i < WritesPerSecond; i++)
        {
            await TryWriteAsync();
        }
    }

    /// <summary>Writes a new key.</summary>
    /// <returns>False if the queue is full.</returns>
    public async Task<bool> TryWriteAsync()
    {
        var (key, value) = ($"site/{_nextWrite++}", RandomNumberGenerator.GetHexString(WriteBytes));
        using var response = await _http.PutAsync(new Uri(Agent, $"/v1/kv/{key}"), new StringContent(value), cancel);
        if (response.StatusCode == HttpStatusCode.InsufficientStorage)
        {
            return false;
        }

        Queued[key] = response.Headers.Contains("X-Konsul-Queued")
            ? value
            : throw new BenchException($"PUT {key} was not queued: {await response.Content.ReadAsStringAsync(cancel)}");
        return true;
    }

    public void Dispose() => _http.Dispose();

    private async Task ReadAsync(string target)
    {
        var started = time.GetTimestamp();
        using var response = await _http.GetAsync(new Uri(Agent, target), cancel);
        Latencies.Add(time.GetElapsedTime(started));
        if (!response.IsSuccessStatusCode)
        {
            Failures.Add($"GET {target}: {(int)response.StatusCode} {await response.Content.ReadAsStringAsync(cancel)}");
        }
    }
}
