using System.Globalization;
using System.Text;
using System.Text.Json.Nodes;
using Konsul.Mesh.TestKit;
using Konsul.Mesh.TestKit.Processes;

namespace Konsul.Mesh.Releases.Recordings;

/// <summary>Copies keys and values through etcd's JSON gateway, so that a recording does not depend on the version of etcd.</summary>
public static class EtcdKeys
{
    /// <summary>Leaves out keys with a lease, which end with their server.</summary>
    public static async Task ExportAsync(EtcdMember etcd, string file)
    {
        using var http = new HttpClient();
        var all = JsonNode.Parse(await PostAsync(http, $"{etcd.Endpoint}/v3/kv/range", """{"key": "AA==", "range_end": "AA=="}"""))!;
        var durable = all["kvs"]!.AsArray().Where(pair => pair!["lease"] is null);
        await File.WriteAllLinesAsync(file, durable.Select(pair => $$"""{"key": "{{pair!["key"]}}", "value": "{{pair["value"]}}"}"""));
    }

    /// <param name="skipped">Selects the keys to leave out.</param>
    public static async Task ImportAsync(EtcdMember etcd, string file, Func<string, bool>? skipped = null)
    {
        using var http = new HttpClient();
        foreach (var (key, value) in Read(file).Where(pair => skipped?.Invoke(pair.Key) != true))
            await PostAsync(http, $"{etcd.Endpoint}/v3/kv/put", LineOf(key, value));
    }

    /// <summary>The index of the last entry in the file's snapshot. The snapshot's key has the value "VERSION INDEX BYTES HASH".</summary>
    public static ulong SnapshotIndex(string file)
    {
        var (_, description) = Read(file).Single(pair => IsSnapshot(pair.Key));
        return ulong.Parse(Encoding.UTF8.GetString(description).Split(' ')[1], CultureInfo.InvariantCulture);
    }

    public static IEnumerable<(string Key, byte[] Value)> Read(string file) =>
        from line in File.ReadLines(file)
        let pair = JsonNode.Parse(line)!
        let key = Convert.FromBase64String((string)pair["key"]!)
        select (Encoding.UTF8.GetString(key), Convert.FromBase64String((string)pair["value"]!));

    internal static Task WaitForSnapshotAsync(EtcdMember etcd) => Eventually.HoldsAsync("etcd has the snapshot", async () =>
    {
        using var http = new HttpClient();
        var listing = await PostAsync(http, $"{etcd.Endpoint}/v3/kv/range", """{"key": "AA==", "range_end": "AA==", "keys_only": true}""");
        var keys = JsonNode.Parse(listing)!["kvs"]!.AsArray().Select(pair => Convert.FromBase64String((string)pair!["key"]!));
        return keys.Any(key => IsSnapshot(Encoding.UTF8.GetString(key)));
    });

    /// <summary>
    /// Removes the batches that the snapshot covers, except for the last. A server does that too, but only 10,240 entries later.
    /// </summary>
    internal static void CompactLog(string file)
    {
        var snapshot = SnapshotIndex(file);
        var pairs = Read(file).ToList();
        var covered = pairs.Select(pair => pair.Key).Where(key => FirstIndexOfBatch(key) <= snapshot).SkipLast(1).ToHashSet();
        File.WriteAllLines(file, pairs.Where(pair => !covered.Contains(pair.Key)).Select(pair => LineOf(pair.Key, pair.Value)));
    }

    private static bool IsSnapshot(string key) => key.EndsWith("/snapshot", StringComparison.Ordinal);

    /// <returns>Null if the key is not a batch of the log.</returns>
    private static ulong? FirstIndexOfBatch(string key) =>
        key.Split('/') is [.., "log", var index] ? ulong.Parse(index, NumberStyles.HexNumber, CultureInfo.InvariantCulture) : null;

    private static string LineOf(string key, byte[] value) =>
        $$"""{"key": "{{Convert.ToBase64String(Encoding.UTF8.GetBytes(key))}}", "value": "{{Convert.ToBase64String(value)}}"}""";

    private static async Task<string> PostAsync(HttpClient http, string url, string json)
    {
        using var body = new StringContent(json);
        using var response = await http.PostAsync(url, body);
        return await response.EnsureSuccessStatusCode().Content.ReadAsStringAsync();
    }
}
