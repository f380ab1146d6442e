using System.CommandLine;
using System.Text.Json.Nodes;
using Konsul.Mesh.Cli.Api;
using Konsul.Mesh.Cli.Output;

namespace Konsul.Mesh.Cli.Commands.Ca;

internal static class CaStatusCommand
{
    public static Command Create(CliEnvironment environment) =>
        new Command("status", "Show the active root and the progress of a rotation").Runs(environment, RunAsync);

    private static async Task<CommandResult> RunAsync(Invocation run)
    {
        var status = await CaApi.GetRotationAsync(run);
        List<string[]> rows = [[status.Text("ActiveRootID"), "signs", status.Text("ActiveNotAfter"), NextStep(status)]];
        if (status.Member("Publishing") is { } pending)
        {
            var behind = $"waiting for {pending.Text("ServersBehind")} servers and {pending.Text("ProxiesBehind")} proxies";
            rows.Add([pending.Text("RootID"), "published", "", $"{behind}; active by {pending.Text("WaitUntil")}"]);
        }

        rows.AddRange(
            status.Items("Retiring").Select(r => new[] { r.Text("RootID"), "retiring", "", $"trusted until {r.Text("TrustedUntil")}" }));
        return new CommandResult
        {
            Data = status,
            Table = TableView.Of(["ROOT", "STATE", "EXPIRES", "NEXT"], rows),
            Names = [status.Text("Stage")],
        };
    }

    private static string NextStep(JsonNode status)
    {
        var rotatesAt = status.Text("RotatesAt");
        var isIntermediate = status.IsTrue("ActiveIsIntermediate");
        if (status.Member("Issuer") is not { } issuer)
        {
            return isIntermediate
                ? $"imported intermediate; import its successor before {rotatesAt}"
                : $"automatic rotation at {rotatesAt}";
        }

        var source = issuer.Text("Description");
        if (issuer.Text("Problem") is { Length: > 0 } problem)
        {
            return $"cannot renew from {source}: {problem}";
        }

        if (issuer.IsTrue("Overdue"))
        {
            return $"renewal from {source} is overdue";
        }

        return isIntermediate ? $"renewal from {source} by {rotatesAt}" : $"replacement from {source}";
    }
}
