using System.CommandLine;
using System.Text;
using System.Text.Json.Nodes;
using Konsul.Mesh.Cli.Api;
using Konsul.Mesh.Cli.ConfigFiles;
using Konsul.Mesh.Cli.Output;

namespace Konsul.Mesh.Cli.Commands.Kv;

/// <summary>Makes keys match files. Every write is a check-and-set against the value that the printed difference shows.</summary>
internal static class KvApplyCommand
{
    private static readonly Argument<string[]> Paths = new("path")
    {
        Arity = ArgumentArity.OneOrMore,
        Description = "YAML, JSON or HCL files, or directories of them; later ones override earlier ones",
    };

    private static readonly Option<string?> Prefix = new("--prefix") { Description = "Folder to put the keys in", HelpName = "PREFIX" };
    private static readonly Option<bool> Prune = new("--prune") { Description = "Delete the keys below --prefix that are in no file" };
    private static readonly Option<bool> DryRun = new("--dry-run") { Description = "Show the changes without applying them" };

    private sealed record Change(string Action, string Key, JsonNode? Stored, byte[]? Value);

    public static Command Create(CliEnvironment environment) =>
        new Command("apply", "Create or update keys from files of settings") { Paths, Prefix, Prune, DryRun }.Runs(environment, RunAsync);

    private static async Task<CommandResult> RunAsync(Invocation run)
    {
        var prefix = KvCommands.FolderOf(run.Value(Prefix));
        if (run.Value(Prune) && prefix.Length == 0)
            throw new CliException(CliExit.Usage, "--prune requires --prefix");
        var wanted = KvFiles.Read(run.Value(Paths)!, prefix, run.Value(Prune), run.Environment.WarnSkipped);
        var stored = await KvCommands.ReadTreeAsync(run, prefix, needsAll: run.Value(Prune) ? "prune" : null);
        var changes = Compare(stored, wanted, run.Value(Prune))
            .OrderBy(c => c.Value is null).ThenBy(c => c.Key, StringComparer.Ordinal).ToList();
        if (!run.Value(DryRun))
            await WriteAsync(run, changes);
        return new CommandResult
        {
            Data = new JsonArray([.. changes.Select(c => new JsonObject
            {
                ["Key"] = c.Key,
                ["Action"] = c.Action,
                ["Changes"] = new JsonArray([.. Lines(c).Select(line => (JsonNode)line)]),
            })]),
            Raw = Encoding.UTF8.GetBytes(
                TableView.PrintableLines(changes.SelectMany(c => Lines(c).Select(line => "  " + line).Prepend($"{c.Action} {c.Key}")))),
            Names = [.. changes.Select(c => c.Key)],
            Message = $"{(run.Value(DryRun) ? "Would change" : "Changed")} {changes.Count} {(changes.Count == 1 ? "key" : "keys")}."
                + SecretValues.Warning(changes.Select(c => (c.Key, c.Value ?? []))),
        };
    }

    private static IEnumerable<Change> Compare(JsonArray stored, Dictionary<string, string> wanted, bool prune)
    {
        foreach (var pair in stored)
        {
            var key = pair.Text("Key");
            if (wanted.TryGetValue(key, out var text))
            {
                var value = Encoding.UTF8.GetBytes(text);
                if (!value.AsSpan().SequenceEqual(KvCommands.ValueOf(pair)))
                    yield return new("update", key, pair, value);
            }
            else if (prune && pair.Text("Session").Length == 0)
            {
                // A held lock stays, because deleting it would admit a second holder.
                yield return new("delete", key, pair, null);
            }
        }

        foreach (var key in wanted.Keys.Except(stored.Select(pair => pair.Text("Key"))))
            yield return new("create", key, null, Encoding.UTF8.GetBytes(wanted[key]));
    }

    private static async Task WriteAsync(Invocation run, List<Change> changes)
    {
        var batch = new KvBatch(run);
        try
        {
            foreach (var (_, key, stored, value) in changes)
            {
                await batch.AddAsync(new JsonObject
                {
                    ["Verb"] = value is null ? "delete-cas" : "cas",
                    ["Key"] = key,
                    ["Index"] = stored?["ModifyIndex"]?.DeepClone() ?? 0,
                    ["Flags"] = stored?["Flags"]?.DeepClone() ?? 0,
                    ["Value"] = Convert.ToBase64String(value ?? []),
                });
            }

            await batch.FlushAsync();
        }
        catch (CliException e)
        {
            throw new CliException(e.Code, $"stopped after {batch.Committed} of {changes.Count} changes: {e.Message}");
        }
    }

    private static IEnumerable<string> Lines(Change change)
    {
        if (change.Stored is not null)
            yield return "- " + Show(change.Key, KvCommands.ValueOf(change.Stored));
        if (change.Value is not null)
            yield return "+ " + Show(change.Key, change.Value);
    }

    /// <summary>The output usually ends up in a CI log.</summary>
    private static string Show(string key, byte[] value) =>
        SecretValues.MayBeSecret(key, value)
            ? "(hidden)"
            : JsonValue.Create(Encoding.UTF8.GetString(value)).ToJsonString(KvLimits.Json);
}
