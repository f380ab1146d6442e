using System.CommandLine;
using System.Text;
using System.Text.Json.Nodes;
using Konsul.Mesh.Cli.Commands.Rollout;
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
    private const int MaxGuardedEntries = 64;

    private static readonly Argument<string> Folder = new("dir") { Description = "HCL, JSON or YAML file, or a directory of them" };
    private static readonly Option<bool> Guard = new("--guard")
    {
        Description = "Have the servers watch the affected calls and revert on a regression; exit 1 if reverted, 2 if inconclusive",
    };

    private static readonly Option<bool> RevertInconclusive = new("--revert-inconclusive")
    {
        Description = "Also revert a guarded change that had too little traffic to judge",
    };

    private static readonly Option[] GuardOptions = [RolloutOptions.Duration, RevertInconclusive, RolloutOptions.Detach];

    public static Command Create(CliEnvironment environment) => new Command("apply", "Create or update config entries from a directory")
    {
        Folder, RolloutOptions.DryRun, RevisionName.Option, Guard, RolloutOptions.Duration, RevertInconclusive, RolloutOptions.Detach,
    }.Runs(environment, run => run.Value(Guard) ? GuardAsync(run) : ApplyAsync(run));

    private static async Task<CommandResult> ApplyAsync(Invocation run)
    {
        if (Array.Find(GuardOptions, option => run.Parse.GetResult(option) is { Implicit: false }) is { } stray)
        {
            throw new CliException(CliExit.Usage, $"{stray.Name} requires --guard");
        }

        var steps = await PlanAsync(run);
        var dry = run.Value(RolloutOptions.DryRun);
        var changes = steps.Where(s => s.Lines.Count > 0).ToList();

        // An unchanged entry is written too if a rollout could undo it.
        var watched = dry || changes.Count == steps.Count ? [] : await RolloutCommands.WatchedEntriesAsync(run);
        if (!dry)
            await new EntryWriter(run, steps.FindAll(s => s.Lines.Count > 0 || watched.Contains(s.Key))).WriteAsync();

        if (changes.Count == 0)
            RevisionName.WarnUnused(run, "nothing changed");
        else if (!dry)
            await ConfigHistory.WarnUnlessNamedAsync(run, changes[^1].After!);
        return new CommandResult
        {
            Data = new JsonArray([.. steps.Select(s => s.ToJson())]),
            Raw = Encoding.UTF8.GetBytes(string.Concat(changes.Select(s => s.Text))),
            Names = [.. changes.Select(s => s.Key)],
            Message = $"{(dry ? "Would change" : "Changed")} {changes.Count} of {steps.Count} entries.",
        };
    }

    private static async Task<CommandResult> GuardAsync(Invocation run)
    {
        var request = RolloutOptions.Request(run);
        var steps = await PlanAsync(run);
        var sent = steps.Where(s => s.Lines.Count > 0).ToList();

        // The servers decide even if nothing differs: a repeated command must not pass while its first rollout is still running.
        if (sent.Count == 0)
            sent = [.. steps.Take(MaxGuardedEntries)];
        var cas = new Dictionary<string, ulong>();
        foreach (var step in sent)
            cas[step.Key] = await ConfigHistory.PrimaryIndexAsync(run, step);
        request.Entries = sent.ConvertAll(step => ConfigCommands.ToJson(step.After!));
        request.Cas = cas;
        request.RevertInconclusive = run.Value(RevertInconclusive);
        var result = await new RolloutWatcher(run).StartAsync(request, string.Concat(sent.Select(s => s.Text)));
        result.Data!["Diff"] = new JsonArray([.. steps.Select(s => s.ToJson())]);
        return result;
    }

    private static async Task<List<EntryChange>> PlanAsync(Invocation run)
    {
        var folder = run.Required(Folder);
        var wanted = EntrySet.ReadFiles([folder], run.Environment.WarnSkipped, run.Settings.Namespace).Select(w => w.Entry).ToList();
        if (wanted.Count == 0)
        {
            throw new CliException(CliExit.BadFile, $"no config entries found in {folder}");
        }

        var current = await ConfigCommands.FetchAsync(run, ConfigEntryReader.AuthoredKinds.Union(wanted.Select(e => e.Kind)));
        var steps = wanted.OrderBy(EntryOrder.Of).Select(e => new EntryChange(e.Kind, e.Name, current.Find(e.Kind, e.Name), e)).ToList();
        foreach (var entry in wanted)
        {
            run.Environment.WarnAbout(entry, SettingWarnings.OfInput(entry));
            current.Put(entry);
        }

        // As on the server, only what depends on a changed entry is checked, so a fault elsewhere blocks nothing.
        var problems = steps.Where(step => step.Lines.Count > 0).Select(step => ConfigGraph.Problem(current, step.Kind, step.Name));
        return problems.FirstOrDefault(found => found is not null) is { } problem
            ? throw new CliException(CliExit.BadFile, $"the resulting configuration would be invalid: {TableView.Printable($"{problem}")}")
            : steps;
    }
}
