using System.CommandLine;
using System.Globalization;
using System.Text.Json.Nodes;
using Konsul.Mesh.Cli.Api;
using Konsul.Mesh.Cli.Output;

namespace Konsul.Mesh.Cli.Commands.Kv;

/// <summary>Validates the whole input before the first write, then writes it in a series of atomic transactions.</summary>
internal static class KvImportCommand
{
    private const int MaxInput = 256 << 20;

    private static readonly Argument<string> Source = new("file")
    {
        Description = "JSON file written by kv export; - reads standard input",
    };
    private static readonly Option<string?> Prefix = new("--prefix") { Description = "Folder to put the keys in", HelpName = "PREFIX" };

    public static Command Create(CliEnvironment environment) =>
        new Command("import", "Import keys from the output of kv export") { Source, Prefix }.Runs(environment, RunAsync);

    private static async Task<CommandResult> RunAsync(Invocation run)
    {
        var folder = KvCommands.FolderOf(run.Value(Prefix));
        var entries = KvExportFile.Parse(run.ReadJson(run.Required(Source), MaxInput), run.Settings.Namespace, folder);
        await WriteAsync(run, entries);
        return new CommandResult
        {
            Data = new JsonObject { ["Imported"] = entries.Count },
            Names = [.. entries.Select(e => e.Key)],
            Message = string.Create(CultureInfo.InvariantCulture, $"Imported {entries.Count} {(entries.Count == 1 ? "key" : "keys")}.")
                + SecretValues.Warning(entries.Select(e => (e.Key, Convert.FromBase64String(e.Value)))),
        };
    }

    /// <summary>Values too large for a transaction go first, and the largest leads, so that a size limit refuses the first write.</summary>
    private static async Task WriteAsync(Invocation run, List<KvExportFile.Entry> entries)
    {
        var isLarge = entries.ToLookup(entry => entry.Value.Length > KvLimits.MaxTransactionBytes);
        var batch = new KvBatch(run);
        var writtenAlone = 0;
        try
        {
            foreach (var entry in isLarge[true].OrderByDescending(entry => entry.Value.Length))
            {
                await PutAsync(run, entry);
                writtenAlone++;
            }

            foreach (var entry in isLarge[false])
            {
                await batch.AddAsync(OperationOf(entry));
            }

            await batch.FlushAsync();
        }
        catch (CliException e)
        {
            throw new CliException(e.Code, $"stopped after {writtenAlone + batch.Committed} of {entries.Count} keys: {e.Message}");
        }
    }

    private static JsonObject OperationOf(KvExportFile.Entry entry)
    {
        var operation = new JsonObject { ["Verb"] = "set", ["Key"] = entry.Key, ["Flags"] = entry.Flags, ["Value"] = entry.Value };
        if (entry.Namespace is { } ns)
        {
            operation["Namespace"] = ns;
        }

        return operation;
    }

    private static async Task PutAsync(Invocation run, KvExportFile.Entry entry)
    {
        run.Progress();
        var scope = entry.Namespace is { } ns ? $"&ns={ns}" : "";
        var path = string.Create(CultureInfo.InvariantCulture, $"/v1/kv/{ApiPath.Key(entry.Key)}?flags={entry.Flags}{scope}");
        KvCommands.RequireStore(await run.Api.PutAsync(path, Convert.FromBase64String(entry.Value), run.Cancellation));
    }
}
