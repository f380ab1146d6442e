using System.CommandLine;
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
        var next = status.IsTrue("ActiveIsIntermediate")
            ? $"imported intermediate; import its successor before {status.Text("RotatesAt")}"
            : $"automatic rotation at {status.Text("RotatesAt")}";
        List<string[]> rows = [[status.Text("ActiveRootID"), "signs", status.Text("ActiveNotAfter"), next]];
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
}
