using System.CommandLine;
using System.Text;
using System.Text.Json.Nodes;
using Konsul.Mesh.Cli.ConfigFiles;
using Konsul.Mesh.Cli.Output;
using Konsul.Mesh.Model.Chains;
using Konsul.Mesh.Model.ConfigEntries;
using Konsul.Mesh.Model.ConfigFiles;
using Konsul.Mesh.Model.Warnings;

namespace Konsul.Mesh.Cli.Commands.Config;

/// <summary>Applies a directory's config entries to the server. Entries that are in no file are kept.</summary>
internal static class ConfigApplyCommand
{
    private static readonly Argument<string> Folder = new("dir") { Description = "HCL, JSON or YAML file, or a directory of them" };
    private static readonly Option<bool> DryRun = new("--dry-run") { Description = "Show the changes without applying them" };

    private sealed record Step(string Action, ConfigEntry Entry, ulong Cas, IReadOnlyList<string> Lines)
    {
        public string Key => $"{Entry.Kind}/{Entry.Name}";
    }

    public static Command Create(CliEnvironment environment) =>
        new Command("apply", "Create or update config entries from a directory") { Folder, DryRun }.Runs(environment, RunAsync);

    private static async Task<CommandResult> RunAsync(Invocation run)
    {
        var folder = run.Required(Folder);
        var wanted = EntrySet.ReadFiles([folder], run.Environment.WarnSkipped, run.Settings.Namespace);
        if (wanted.Count == 0)
        {
            throw new CliException(CliExit.BadFile, $"no config entries found in {folder}");
        }

        var current = await ConfigCommands.FetchAsync(run, ConfigEntryReader.AuthoredKinds.Union(wanted.Select(w => w.Entry.Kind)));
        var steps = wanted.Select(w => StepOf(current.Find(w.Entry.Kind, w.Entry.Name), w.Entry)).OrderBy(s => EntryOrder.Of(s.Entry)).ToList();
        foreach (var (_, entry) in wanted)
        {
            run.Environment.WarnAbout(entry, SettingWarnings.OfInput(entry));
            current.Put(entry);
        }

        if (ConfigGraph.Problem(current) is { } problem)
        {
            throw new CliException(CliExit.BadFile, $"the resulting configuration would be invalid: {problem}");
        }

        var dry = run.Value(DryRun);
        var changes = steps.Where(s => s.Lines.Count > 0).ToList();
        foreach (var step in dry ? [] : changes)
        {
            await WriteAsync(run, step);
        }

        return new CommandResult
        {
            Data = new JsonArray([.. steps.Select(s => (JsonNode)new JsonObject
            {
                ["Kind"] = s.Entry.Kind,
                ["Name"] = s.Entry.Name,
                ["Action"] = s.Action,
                ["Changes"] = new JsonArray([.. s.Lines.Select(l => (JsonNode)l)]),
            })]),
            Raw = Encoding.UTF8.GetBytes(Show(changes)),
            Names = [.. changes.Select(s => s.Key)],
            Message = $"{(dry ? "Would change" : "Changed")} {changes.Count} of {steps.Count} entries.",
        };
    }

    private static Step StepOf(ConfigEntry? before, ConfigEntry after)
    {
        var lines = ConfigDiff.Of(before, after);
        return new Step(before is null ? "create" : lines.Count == 0 ? "unchanged" : "update", after, before?.ModifyIndex ?? 0, lines);
    }

    private static async Task WriteAsync(Invocation run, Step step)
    {
        var response = await ConfigCommands.PutAsync(run, step.Entry, step.Cas);
        run.Progress();
        if (response.Text != "true")
        {
            throw new CliException(CliExit.Failed, $"{step.Key} was modified concurrently; run the command again");
        }
    }

    private static string Show(IEnumerable<Step> steps)
    {
        var text = new StringBuilder();
        foreach (var step in steps)
        {
            text.Append(step.Action).Append(' ').Append(step.Key).Append('\n');
            foreach (var line in step.Lines.Where(l => !l.StartsWith("+ Kind:", StringComparison.Ordinal) && !l.StartsWith("+ Name:", StringComparison.Ordinal)))
            {
                text.Append("  ").Append(line).Append('\n');
            }
        }

        return text.ToString();
    }
}
