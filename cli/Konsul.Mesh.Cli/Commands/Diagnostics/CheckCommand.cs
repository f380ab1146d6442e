using System.CommandLine;
using Konsul.Mesh.Cli.Api;
using Konsul.Mesh.Cli.Output;

namespace Konsul.Mesh.Cli.Commands.Diagnostics;

internal static class CheckCommand
{
    private static readonly Option<bool> Strict = new("--strict") { Description = "Also exit 1 on a warning or a skipped check" };

    public static Command Create(CliEnvironment environment) =>
        new Command("check", "Check the servers, proxies and configuration, with a fix for each problem; exit 1 on an error") { Strict }
            .Runs(environment, RunAsync);

    private static async Task<CommandResult> RunAsync(Invocation run)
    {
        var response = await run.Api.GetAsync("/v1/mesh/check", run.Cancellation);
        var report = FindingText.Read(response);
        var checks = report.Items("Checks").ToList();
        var counts = checks.CountBy(c => c.Text("Status")).ToDictionary();
        if (counts.Keys.All(status => status == "skipped"))
            throw new CliException(CliExit.PermissionDenied, "nothing was checked: the token needs operator:read or service:read");

        var text = new FindingText(run.Settings.Color, checks.Max(c => c.Text("ID").Length) + 2);
        foreach (var check in checks)
        {
            text.Line(check.Text("Status"), check.Text("ID"), check.Text("Description"));
            foreach (var finding in check.Items("Findings"))
            {
                text.Note(
                    finding.Text("Subject") is { Length: > 0 } subject ? $"{subject}: {finding.Text("Message")}" : finding.Text("Message"));
                text.DetailsAndFix(finding, "  ");
            }

            if (check.Text("OmittedFindings") is not ("" or "0") and var omitted)
                text.Note($"And {omitted} more.");
        }

        var problems = checks.Where(c => c.Text("Status") != "ok").ToList();
        var isPartial = response.Header("X-Consul-Results-Filtered-By-ACLs") is not null;
        var summary = string.Join(", ", ((string[])["ok", "warning", "error", "skipped"])
            .Where(counts.ContainsKey).Select(s => $"{counts[s]} {s}"));
        return new CommandResult
        {
            Code = !report.IsTrue("Success") || (run.Value(Strict) && problems.Count > 0) ? CliExit.Failed : CliExit.Ok,
            Data = report,
            Raw = text.Bytes,
            Names = [.. problems.Select(c => TableView.Printable(c.Text("ID")))],
            Message = $"Checks: {summary}.{(isPartial ? " What this token may not read was left out." : "")}",
        };
    }
}
