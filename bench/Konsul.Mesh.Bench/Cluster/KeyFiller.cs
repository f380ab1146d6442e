using System.Globalization;
using System.Net;
using System.Net.Http.Json;
using System.Text.Json.Nodes;

namespace Konsul.Mesh.Bench.Cluster;

/// <summary>Writes many keys, each once, in transactions.</summary>
internal sealed class KeyFiller(KonsulCluster cluster, int keys, int valueBytes, TimeProvider time)
{
    private const int Clients = 8;

    private readonly int _batch = BatchSize(valueBytes);
    private int _next;

    /// <summary>The server's limits for a transaction are 128 operations and 512 KiB of JSON.</summary>
    public static int BatchSize(int valueBytes) => Math.Clamp(256 * 1024 / valueBytes, 1, 128);

    /// <summary>Values are distinct and incompressible.</summary>
    public static (string Key, byte[] Value) Pair(int key, int valueBytes)
    {
        var value = new byte[valueBytes];
        new Random(key).NextBytes(value);
        return (string.Create(CultureInfo.InvariantCulture, $"fill/{key:d9}"), value);
    }

    public async Task<TimeSpan> RunAsync(int server, CancellationToken cancel)
    {
        using var client = new HttpClient(new SocketsHttpHandler { UseProxy = false }) { Timeout = TimeSpan.FromSeconds(30) };
        var started = time.GetTimestamp();
        await Task.WhenAll(Enumerable.Range(0, Clients).Select(_ => FillAsync(client, server, cancel)));
        return time.GetElapsedTime(started);
    }

    private async Task FillAsync(HttpClient client, int server, CancellationToken cancel)
    {
        for (int first; (first = Interlocked.Add(ref _next, _batch) - _batch) < keys;)
        {
            var operations = Enumerable.Range(first, Math.Min(_batch, keys - first)).Select(Operation);
            using var answer = await client.PutAsJsonAsync(new Uri(cluster.Api(server), "txn"), new JsonArray([.. operations]), cancel);
            if (answer.StatusCode != HttpStatusCode.OK)
            {
                throw new BenchException($"a key write failed: {(int)answer.StatusCode} {await answer.Content.ReadAsStringAsync(cancel)}");
            }
        }
    }

    private JsonObject Operation(int key)
    {
        var (name, value) = Pair(key, valueBytes);
        return new() { ["KV"] = new JsonObject { ["Verb"] = "set", ["Key"] = name, ["Value"] = Convert.ToBase64String(value) } };
    }
}
