using System.Collections.Concurrent;
using System.Net;
using System.Text.Json;

namespace Konsul.Mesh.EndToEnd.Tests.Capacity;

/// <summary>Writes records of one kind through all servers at once, and remembers those that were acknowledged.</summary>
internal sealed class Filler(CappedCluster cluster, RecordKind kind)
{
    private const string Prefix = "fill-";
    private const int Clients = 12;

    private readonly ConcurrentBag<string> _acknowledged = [];
    private int _next;

    public int Acknowledged => _acknowledged.Count;

    /// <summary>Each client stops at its first refusal, or when there is enough.</summary>
    public Task FillAsync(Func<bool>? isEnough = null) => Task.WhenAll(Enumerable.Range(0, Clients).Select(async client =>
    {
        while (isEnough?.Invoke() != true)
        {
            var name = $"{Prefix}{Interlocked.Increment(ref _next):d7}";
            var (path, body) = kind.Write(name);
            var (status, text) = await cluster.SendAsync(client, path == "/v1/query" ? HttpMethod.Post : HttpMethod.Put, path, body);
            if (status == HttpStatusCode.InsufficientStorage)
                return;
            Assert.True(status == HttpStatusCode.OK, $"{kind.Name}: {status} {text}");
            _acknowledged.Add(name);
        }
    }));

    public async Task AssertHeldByAsync(int server)
    {
        var missing = _acknowledged.ToHashSet();
        await foreach (var element in ListAsync(server))
            missing.Remove(kind.NameOf(element).Split('/')[0]);
        Assert.True(missing.Count == 0, $"server {server} lacks {missing.Count} of {Acknowledged} {kind.Name}");
    }

    public async Task EmptyAsync()
    {
        List<(HttpMethod Method, string Path, object? Body)> deletions = kind.Delete is null
            ? [(HttpMethod.Delete, kind.ListPath, null)]
            : await ListAsync(0).Where(element => kind.NameOf(element).StartsWith(Prefix, StringComparison.Ordinal))
                .Select(kind.Delete).ToListAsync();
        await Parallel.ForEachAsync(deletions.Index(), new ParallelOptions { MaxDegreeOfParallelism = Clients }, async (deletion, _) =>
        {
            var (status, text) = await cluster.SendAsync(deletion.Index, deletion.Item.Method, deletion.Item.Path, deletion.Item.Body);
            Assert.True(status is HttpStatusCode.OK or HttpStatusCode.NoContent, $"deleting {kind.Name}: {status} {text}");
        });
    }

    private async IAsyncEnumerable<JsonElement> ListAsync(int server)
    {
        using var response = await cluster.Http.GetAsync(cluster.At(server, kind.ListPath), HttpCompletionOption.ResponseHeadersRead);
        if (response.StatusCode == HttpStatusCode.NotFound)
            yield break;
        if (!response.IsSuccessStatusCode)
            Assert.Fail($"listing {kind.Name}: {response.StatusCode} {await response.Content.ReadAsStringAsync()}");

        var body = await response.Content.ReadAsStreamAsync();
        var elements = kind.Unwrap is { } unwrap
            ? unwrap(await JsonSerializer.DeserializeAsync<JsonElement>(body)).EnumerateArray().ToAsyncEnumerable()
            : JsonSerializer.DeserializeAsyncEnumerable<JsonElement>(body);
        await foreach (var element in elements)
            yield return element;
    }
}
