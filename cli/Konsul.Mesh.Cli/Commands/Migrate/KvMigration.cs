using System.Globalization;
using System.Text;
using System.Text.Json.Nodes;
using Konsul.Mesh.Cli.Api;
using Konsul.Mesh.Cli.Commands.Kv;

namespace Konsul.Mesh.Cli.Commands.Migrate;

/// <summary>Copies keys with their flags, in transactions. Every write is a check-and-set against the version that was compared.</summary>
internal sealed class KvMigration(Migration migration)
{
    private const string Kind = "key";
    private const string Listing = "/v1/kv/?recurse";

    private sealed record Write(string Key, ulong Flags, string Value, ulong Cas);

    public async Task RunAsync()
    {
        var (pairs, _) = await migration.ListSourceAsync(Kind, Listing);
        if (pairs.Count == 0 || await migration.ListTargetAsync(Kind, Listing) is not { } present)
        {
            return;
        }

        var current = present.ToDictionary(p => p.Text("Key"), StringComparer.Ordinal);
        var ephemeral = pairs.Exists(p => p.Text("Session").Length > 0) ? await EphemeralSessionsAsync() : [];
        var (batch, bytes, locks) = (new List<Write>(), 0, 0);
        foreach (var pair in pairs)
        {
            var (key, session) = (pair.Text("Key"), pair.Text("Session"));
            if (ephemeral.Contains(session))
            {
                migration.Report.Skip(Kind, key, "it is deleted when its session ends, and sessions are not copied");
                continue;
            }

            if (KvCommands.ValueOf(pair).Length > KvLimits.MaxValue)
            {
                migration.Report.Skip(Kind, key, $"the value is larger than {KvLimits.MaxValue / 1024} KiB");
                continue;
            }

            locks += session.Length > 0 ? 1 : 0;
            var old = current.GetValueOrDefault(key);
            if (old is not null && !migration.ShouldReplace(Kind, key, Difference(pair, old)))
            {
                continue;
            }

            var write = new Write(key, FlagsOf(pair), pair.Text("Value"), old.Member("ModifyIndex")?.GetValue<ulong>() ?? 0);
            var size = KvLimits.OperationSize(key, write.Value);
            if (batch.Count == KvLimits.MaxOperations || bytes + size > KvLimits.MaxTransactionBytes)
            {
                await SendAsync(batch);
                (batch, bytes) = ([], 0);
            }

            batch.Add(write);
            bytes += size;
        }

        await SendAsync(batch);
        if (locks > 0)
        {
            migration.Report.Warn($"locks are not copied; keys that are locked in Consul ({locks}) are unlocked at the target");
        }
    }

    private static ulong FlagsOf(JsonNode pair) => pair.Member("Flags")?.GetValue<ulong>() ?? 0;

    private static string? Difference(JsonNode pair, JsonNode old) =>
        pair.Text("Value") != old.Text("Value") ? "Value" : FlagsOf(pair) != FlagsOf(old) ? "Flags" : null;

    private static byte[] Transaction(IEnumerable<Write> writes) =>
        Encoding.UTF8.GetBytes(new JsonArray([.. writes.Select(Operation)]).ToJsonString(KvLimits.Json));

    private static JsonObject Operation(Write w) => new()
    {
        ["KV"] = new JsonObject { ["Verb"] = "cas", ["Key"] = w.Key, ["Flags"] = w.Flags, ["Value"] = w.Value, ["Index"] = w.Cas },
    };

    private async Task<HashSet<string>> EphemeralSessionsAsync() =>
    [
        .. (await migration.ProbeAsync(migration.Source, "/v1/session/list") as JsonArray ?? [])
            .Where(s => s.Text("Behavior") == "delete").Select(s => s.Text("ID")),
    ];

    private async Task SendAsync(List<Write> batch)
    {
        if (batch.Count > 1 && await migration.PutAsync("/v1/txn", Transaction(batch)) is null)
        {
            batch.ForEach(w => migration.Report.Add(Kind, w.Key, w.Cas == 0 ? Outcome.Created : Outcome.Updated));
            return;
        }

        // One rejected key fails its whole transaction, so each is retried alone. A value too large for a transaction is always alone,
        // and a key with control characters fits in no URL.
        foreach (var w in batch)
        {
            var (path, body) = w.Key.Any(char.IsControl)
                ? ("/v1/txn", Transaction([w]))
                : (string.Create(CultureInfo.InvariantCulture, $"/v1/kv/{ApiPath.Key(w.Key)}?flags={w.Flags}&cas={w.Cas}"),
                    Convert.FromBase64String(w.Value));
            await migration.WriteAsync(Kind, w.Key, w.Cas != 0, path, body);
        }
    }
}
