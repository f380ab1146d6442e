using System.CommandLine;
using System.Text;
using Konsul.Mesh.Cli.Output;
using Konsul.Mesh.Model.Text;

namespace Konsul.Mesh.Cli.Commands.Rollout;

internal static class RolloutStatusCommand
{
    private static readonly Argument<string?> Target = new("rollout")
    {
        Arity = ArgumentArity.ZeroOrOne,
        Description = $"{TargetOptions.Description} [default: the running rollout, or else the latest]",
    };

    private static readonly Option<bool> Watch = new("--watch") { Description = "Follow the rollout until it ends" };

    private static readonly Option<string?> StartTimeout = new("--start-timeout")
    {
        Description = "How long --watch waits for a version to appear and for its trial to begin; then exit 124 [default: 10m]",
        HelpName = "DURATION",
    };

    public static Command Create(CliEnvironment environment) =>
        new Command("status", "Show a rollout and its evidence; exit 1 if it ended without success, 2 if inconclusive")
    {
        Target, Watch, TargetOptions.ServiceVersion, StartTimeout,
    }.Runs(environment, RunAsync);

    private static async Task<CommandResult> RunAsync(Invocation run)
    {
        var startTimeout = ReadStartTimeout(run);
        if (TargetOptions.ReadVersion(run, run.Value(Target)) is { } name)
            return await OfNamedVersionAsync(run, name, startTimeout);

        var target = await new RolloutFinder(run).FindAsync(run.Value(Target));
        if (target.Version is not { } version)
            return await OfRolloutAsync(run, RolloutView.Read(await run.Api.GetAsync(RolloutView.PathOf(target.Id), run.Cancellation)));

        // An ID means that rollout, even if its version has moved on since.
        if (target.Id.Length > 0 && version.LatestRollout is { IsRunning: false } ended)
            return await OfRolloutAsync(run, ended);
        return run.Value(Watch) ? (await new VersionWatcher(run, version.Name, startTimeout).WatchAsync()).Result : Show(version);
    }

    /// <summary>Its data is always the version, so that a script finds the same fields in every state.</summary>
    private static async Task<CommandResult> OfNamedVersionAsync(Invocation run, VersionName name, TimeSpan startTimeout)
    {
        if (!run.Value(Watch))
        {
            var current = await VersionsClient.GetAsync(run, name);
            return Show(current) with { Data = current.Json };
        }

        var watcher = new VersionWatcher(run, name, startTimeout);
        var version = await watcher.WatchAsync();
        var result = version.Result with { Data = version.Json };

        // A return to an earlier version has no trial, so it succeeds however that version's own trial ended.
        return watcher.IsRollback ? result with { Code = CliExit.Ok } : result;
    }

    private static async Task<CommandResult> OfRolloutAsync(Invocation run, RolloutView rollout) =>
        run.Value(Watch) ? await new RolloutWatcher(run).WatchAsync(rollout) : Show(rollout);

    private static CommandResult Show(VersionView version) =>
        version.Rollout is { } rollout ? Show(rollout) : AsPage(version.Result, version.Outcome);

    private static CommandResult Show(RolloutView rollout)
    {
        var author = rollout.Report.Username is [_, ..] name ? $" by {name}" : "";
        string[] guard = rollout.Report is { Canary: null, Deployment: null } ? [$"Guard: {rollout.Subject}"] : [];
        string[] heading = [$"ID: {rollout.Id}", $"Started: {TimeCell.Of(rollout.Report.StartedAt)}{author}"];
        return AsPage(rollout.Result, [.. heading, .. guard, .. rollout.Plan, .. rollout.Outcome]);
    }

    private static CommandResult AsPage(CommandResult result, IEnumerable<string> lines) =>
        result with { Raw = Encoding.UTF8.GetBytes(TableView.PrintableLines(lines)), Message = null };

    private static TimeSpan ReadStartTimeout(Invocation run)
    {
        if (run.Value(StartTimeout) is not { } text)
            return VersionWatcher.DefaultStartTimeout;
        if (!run.Value(Watch))
            throw new CliException(CliExit.Usage, "--start-timeout requires --watch");
        if (GoDuration.TryParse(text, out var timeout) && timeout > TimeSpan.Zero)
            return timeout;
        var shown = TableView.Printable(text);
        throw new CliException(CliExit.Usage, $"--start-timeout must be a positive duration such as 90s or 5m, got \"{shown}\"");
    }
}
