using System.CommandLine;
using System.Globalization;
using System.Text.Json;
using System.Text.Json.Nodes;
using Konsul.Mesh.Cli.ConfigFiles;
using Konsul.Mesh.Cli.Output;
using Konsul.Mesh.Contracts;
using Konsul.Mesh.Contracts.Rehearsal;
using Konsul.Mesh.Contracts.Routes;
using Konsul.Mesh.Model;
using Konsul.Mesh.Model.ConfigEntries;

namespace Konsul.Mesh.Cli.Commands.Intention;

internal static class IntentionRehearseCommand
{
    private static readonly Option<string[]> Files = new("--file", "-f")
    {
        Description = "HCL, JSON or YAML file or directory with the entries to write; - reads standard input. Repeatable",
        HelpName = "PATH",
    };

    private static readonly Option<string[]> Delete = new("--delete")
    {
        Description = "Delete this destination's intentions first. Repeatable",
        HelpName = "DESTINATION",
    };

    private static readonly Option<string?> DefaultPolicy = new("--default-policy")
    {
        Description = "Assume this --default-intention-policy on the servers: allow or deny",
        HelpName = "POLICY",
    };

    private static readonly Option<bool> AllowGaps = new("--allow-gaps") { Description = "Do not exit 1 because the observation has gaps" };

    private static readonly string[] Columns =
        ["EFFECT", "SOURCE", "DESTINATION", "CALL", "COUNT", "FIRST SEEN+", "LAST SEEN", "BEFORE+", "AFTER+", "REASON"];

    public static Command Create(CliEnvironment environment) =>
        new Command("rehearse", "List observed calls that a change would deny or newly allow; exit 1 on a possible denial or a gap")
        {
            Files, Delete, DefaultPolicy, ObservedTraffic.Window, AllowGaps,
        }.Runs(environment, RunAsync);

    private static async Task<CommandResult> RunAsync(Invocation run)
    {
        // An entry of the default namespace has no Namespace field, so --namespace must not reach the server with it.
        var path = $"{RehearsalRoutes.Rehearse.Path}?ns=default{ObservedTraffic.WindowQuery(run)}";
        var body = JsonSerializer.SerializeToUtf8Bytes(Request(run), MeshJson.Default.RehearsalRequest);
        var response = ObservedTraffic.Found(await run.Api.PostAsync(path, body, run.Cancellation));
        var report = response.Read(MeshJson.Default.RehearsalReport);

        var denied = report.Changes.Where(calls => calls.Effect is CallEffect.Deny or CallEffect.MayDeny).ToList();
        var failsOnGaps = report.Window.Gaps.Count > 0 && !run.Value(AllowGaps);
        List<string> conclusion = [Verdict(report)];
        if (failsOnGaps && denied.Count == 0)
            conclusion.Add("Calls in the gaps may be denied; --allow-gaps accepts that risk.");
        return new CommandResult
        {
            Code = denied.Count > 0 || failsOnGaps ? CliExit.Failed : CliExit.Ok,
            Data = response.Json(),
            Table = report.Changes.Count == 0 ? null : TableView.Of(Columns, report.Changes.Select(Row)),
            Names = [.. denied.Select(calls => $"{calls.Source} {calls.Destination}").Distinct()],
            Message = ObservedTraffic.Summary(report.Window, report.Notes, conclusion),
        };
    }

    private static RehearsalRequest Request(Invocation run)
    {
        var files = run.Value(Files) ?? [];
        var delete = run.Value(Delete) ?? [];
        var policy = run.Value(DefaultPolicy);
        if (policy is not (null or "allow" or "deny"))
        {
            throw new CliException(CliExit.Usage, $"--default-policy must be allow or deny, got \"{policy}\"");
        }

        if (files.Length + delete.Length == 0 && policy is null)
        {
            throw new CliException(CliExit.Usage, "nothing to rehearse: specify --file, --delete or --default-policy");
        }

        var entries = EntrySet.ReadFiles(files, run.Environment.WarnSkipped, run.Settings.Namespace, run.Environment.In);
        if (files.Length > 0 && entries.Count == 0)
        {
            throw new CliException(CliExit.BadFile, $"no config entries found in {string.Join(", ", files)}");
        }

        run.Progress();
        return new RehearsalRequest
        {
            Entries = [.. entries.Select(read => JsonNode.Parse(ConfigEntryWriter.ToBytes(read.Entry))!.AsObject())],
            Delete = [.. delete.Select(name => QualifiedName.Resolve(run.Settings.Namespace ?? "", name))],
            DefaultPolicy = policy,
        };
    }

    private static string Verdict(RehearsalReport report)
    {
        var verdict = $"Of {report.Observed} calls, {Count(CallEffect.Deny)} would be denied and {Count(CallEffect.Allow)} newly allowed";
        if (Count(CallEffect.MayDeny) > 0)
            verdict += $"; {Count(CallEffect.MayDeny)} may be denied";
        if (Count(CallEffect.MayAllow) > 0)
            verdict += $"; {Count(CallEffect.MayAllow)} may be newly allowed";
        return verdict + ".";

        long Count(string effect) => report.Changes.Where(calls => calls.Effect == effect).Sum(calls => calls.Count);
    }

    private static string[] Row(ChangedCalls calls) =>
    [
        calls.Effect, calls.Source, calls.Destination, Pattern(calls), calls.Count.ToString(CultureInfo.InvariantCulture),
        ObservedTraffic.Time(calls.FirstSeen), ObservedTraffic.Time(calls.LastSeen), calls.Before, calls.After, calls.Reason,
    ];

    /// <summary>The method and path with a star for what varies, or the protocol if neither matters.</summary>
    private static string Pattern(ChangedCalls calls)
    {
        if (calls.Method.Length == 0 && calls.Path.Length == 0)
            return calls.Protocol;
        var method = calls.Method.Length > 0 ? calls.Method : "*";
        var isOpenEnded = calls.Path.Length == 0 || calls.PathIsPrefix;
        return isOpenEnded ? $"{method} {calls.Path}*" : $"{method} {calls.Path}";
    }
}
