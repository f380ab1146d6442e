using System.CommandLine;
using System.Text.Json.Nodes;
using Konsul.Mesh.Cli.Output;
using Konsul.Mesh.Contracts.Rollouts;

namespace Konsul.Mesh.Cli.Commands.Rollout;

internal static class RolloutCommands
{
    private static readonly Argument<string> Target = new("rollout") { Description = TargetOptions.Description };

    private static readonly Option<bool> Watch = new("--watch") { Description = "Follow the trial, and exit as rollout status does" };

    public static Command Create(CliEnvironment environment) =>
        new("rollout", "Run canary releases and follow guarded changes and deployments")
    {
        RolloutStartCommand.Create(environment),
        new Command("list", "List running and recent rollouts").Runs(environment, ListAsync),
        RolloutStatusCommand.Create(environment),
        new Command("abort", "End a rollout and restore the previous revisions, or reject a held version")
        {
            Target, TargetOptions.ServiceVersion,
        }.Runs(environment, run => EndAsync(run, "abort", RolloutStatusName.Aborted)),
        new Command("promote", "End a rollout and keep its change; a canary gets all traffic, and a held version is released")
        {
            Target, TargetOptions.ServiceVersion,
        }.Runs(environment, run => EndAsync(run, "promote", RolloutStatusName.Promoted, RolloutStatusName.Passed)),
        new Command("retry", "Give a rejected version a new trial; it is released only if it passes")
        {
            Target, TargetOptions.ServiceVersion, Watch,
        }.Runs(environment, RetryAsync),
    };

    /// <summary>KIND/NAME of the entries that running rollouts watch; none on a Consul server, which has no rollouts.</summary>
    public static async Task<HashSet<string>> WatchedEntriesAsync(Invocation run)
    {
        try
        {
            var running = (await RolloutFinder.FetchAsync(run, "?ns=*")).Where(rollout => rollout.IsRunning);
            return [.. running.SelectMany(rollout => rollout.EntryKeys)];
        }
        catch (CliException e) when (e.Status == 404)
        {
            return [];
        }
    }

    private static async Task<CommandResult> ListAsync(Invocation run)
    {
        var versions = await VersionsClient.ListAsync(run, "");
        var rollouts = RolloutFinder.Merge(await RolloutFinder.FetchAsync(run, ""), versions);
        var waiting = versions.FindAll(version => version.State == VersionState.Waiting);
        return new CommandResult
        {
            Data = new JsonArray([.. rollouts.Select(r => r.Json.DeepClone())]),
            Table = TableView.Of(
                ["ID", "TYPE", "STATUS", "STARTED", "SUBJECT", "STEP", "NAME+", "ACTOR+", "REASON+"],
                rollouts.Select(string[] (r) =>
                [
                    r.ShortId, r.Report.Type, r.Status, TimeCell.Of(r.Report.StartedAt), r.Subject, r.Step,
                    r.Report.RevisionName, r.Author, r.Report.Reason,
                ])),
            Names = [.. rollouts.Select(r => r.Id)],
            Message = waiting.Count > 0 ? $"Waiting for a trial: {string.Join(", ", waiting.Select(version => version.Name))}." : null,
        };
    }

    private static async Task<RolloutTarget> FindAsync(Invocation run, bool includesRejected) =>
        TargetOptions.ReadVersion(run, run.Required(Target)) is { } name
            ? RolloutTarget.Of(await VersionsClient.GetAsync(run, name))
            : await new RolloutFinder(run) { IncludesRejected = includesRejected }.FindAsync(run.Required(Target));

    private static async Task<CommandResult> RetryAsync(Invocation run)
    {
        if ((await FindAsync(run, includesRejected: true)).Version is not { } version)
            throw new CliException(CliExit.Failed, "only a rejected version can be retried; to repeat a change, apply or start it again");

        var trial = await VersionsClient.DecideAsync(run, version.Name, "retry");
        return run.Value(Watch)
            ? (await new VersionWatcher(run, version.Name, VersionWatcher.DefaultStartTimeout).WatchAsync()).Result
            : trial.Result;
    }

    private static async Task<CommandResult> EndAsync(Invocation run, string action, params string[] expected)
    {
        var target = await FindAsync(run, includesRejected: action == "promote");
        var rollout = target.Version is { } version
            ? await VersionsClient.DecideAsync(run, version.Name, action)
            : RolloutView.Read(await run.Api.PostAsync($"{RolloutView.PathOf(target.Id)}?action={action}", run.Cancellation));

        // A version that was rejected before keeps that rollout, and needs no abort.
        var isRejected = action == "abort" && rollout.Report is { Deployment: not null, Restored: true };
        return rollout.Result with { Code = isRejected || expected.Contains(rollout.Status) ? CliExit.Ok : CliExit.Failed };
    }
}
