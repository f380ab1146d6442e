using System.CommandLine;
using System.Text.Json.Nodes;
using Konsul.Mesh.Cli.Api;
using Konsul.Mesh.Cli.Output;

namespace Konsul.Mesh.Cli.Commands.Datacenter;

internal static class ReplicationCommands
{
    private const string Path = "/v1/operator/replication";

    private static readonly Option<string?> Source = new("--source") { Description = "Fail unless this is the primary", HelpName = "NAME" };
    private static readonly Option<string?> Target = new("--target")
    {
        Description = "The secondary to configure [default: the server's own datacenter]",
        HelpName = "NAME",
    };
    private static readonly Option<string?> Mode = new("--mode") { Description = "Only async is supported", HelpName = "MODE" };
    private static readonly Option<string?> LagLimit = new("--lag-limit")
    {
        Description = "Report lag above this, at least 2s [initially 30s]",
        HelpName = "DURATION",
    };
    private static readonly Option<bool?> RefuseStaleReads = new("--refuse-stale-reads")
    {
        Description = "Fail reads of the copies of global keys while the lag is above the limit; false serves them again",
        Arity = ArgumentArity.ZeroOrOne,
        HelpName = "true|false",
    };

    public static Command Create(CliEnvironment environment) => new("replication", "Inspect and configure replication between datacenters")
    {
        new Command("status", "Show each datacenter's role and lag; exit 1 if one is unreachable or over its lag limit")
            .Runs(environment, StatusAsync),
        new Command("configure", "Set how much lag a secondary datacenter tolerates") { Source, Target, Mode, LagLimit, RefuseStaleReads }
            .Runs(environment, ConfigureAsync),
    };

    private static async Task<CommandResult> StatusAsync(Invocation run)
    {
        var status = DatacenterCommands.Found(await run.Api.GetAsync(Path, run.Cancellation)).Object();
        var all = status.Items("Datacenters").ToList();
        return new CommandResult
        {
            Code = all.Exists(d => d.Text("State") is "unreachable" or "over-limit") ? CliExit.Failed : CliExit.Ok,
            Data = status,
            Table = TableView.Of(["DATACENTER", "ROLE", "STATE", "LAG", "LIMIT", "RTT", "REFUSES STALE READS+"], all.Select(string[] (d) =>
            [
                d.Text("Name"), d.Text("Role"), d.Text("State"), Seconds(d, "LagSeconds"), Seconds(d, "LagLimitSeconds"),
                Seconds(d, "RoundTripSeconds"), d.Text("RefuseStaleReads"),
            ])),
            Names = [.. all.Select(d => d.Text("Name"))],
        };
    }

    private static async Task<CommandResult> ConfigureAsync(Invocation run)
    {
        if (run.Value(Mode) is not (null or "async"))
            throw new CliException(CliExit.Usage, "--mode must be async: a write never waits for another datacenter");
        if (run.Value(Target) is { } target)
            run.Api.Use(Target.Name, target);
        var refuses = run.Value(RefuseStaleReads) is { } given ? $"&refuse-stale-reads={(given ? "true" : "false")}" : "";
        var query = $"source={Uri.EscapeDataString(run.Value(Source) ?? "")}&lag-limit={Uri.EscapeDataString(run.Value(LagLimit) ?? "")}";
        var config = DatacenterCommands.Found(await run.Api.PutAsync($"{Path}?{query}{refuses}", run.Cancellation)).Object();
        return new CommandResult
        {
            Data = config,
            Names = [config.Text("Target")],
            Message = TableView.Printable(
                $"{config.Text("Target")} replicates from {config.Text("Source")} "
                + $"with a lag limit of {Seconds(config, "LagLimitSeconds")}, "
                + $"above which it {(config.IsTrue("RefuseStaleReads") ? "refuses" : "still serves")} reads of its copies."),
        };
    }

    private static string Seconds(JsonNode node, string name) => node.Text(name) is { Length: > 0 } value ? value + "s" : "-";
}
