using System.CommandLine;
using Konsul.Mesh.Cli.Output;
using Konsul.Mesh.Contracts;
using Konsul.Mesh.Contracts.Diagnosis;
using Konsul.Mesh.Contracts.Routes;

namespace Konsul.Mesh.Cli.Commands.Diagnostics;

internal static class CheckCommand
{
    private static readonly Option<bool> Strict = new("--strict")
    {
        Description = "Also exit 1 on a warning, a skipped check, or something that the token may not read",
    };

    private static readonly string[] SummaryOrder =
        [DiagnosisStatus.Ok, DiagnosisStatus.Warning, DiagnosisStatus.Error, DiagnosisStatus.Skipped];

    public static Command Create(CliEnvironment environment) =>
        new Command("check", "Check the servers, proxies and configuration, with a fix for each problem; exit 1 on an error") { Strict }
            .Runs(environment, RunAsync);

    private static async Task<CommandResult> RunAsync(Invocation run)
    {
        var response = FindingText.Found(await run.Api.GetAsync(DiagnosisRoutes.Check.Path, run.Cancellation));
        var report = response.Read(MeshJson.Default.MeshCheckReport);
        if (report.Checks.All(check => check.Status == DiagnosisStatus.Skipped))
            throw new CliException(CliExit.PermissionDenied, "nothing was checked: the token needs operator:read or service:read");

        var problems = report.Checks.Where(check => check.Status != DiagnosisStatus.Ok).ToList();
        var fails = !report.Success || (run.Value(Strict) && (problems.Count > 0 || response.IsFiltered));
        return new CommandResult
        {
            Code = fails ? CliExit.Failed : CliExit.Ok,
            Data = response.Json(),
            Raw = Render(report.Checks, run.Settings.Color),
            Names = [.. problems.Select(check => TableView.Printable(check.Id))],
            Message = $"Checks: {CountByStatus(report.Checks)}.",
        };
    }

    private static byte[] Render(IReadOnlyList<MeshCheck> checks, bool color)
    {
        var text = new FindingText(color, checks.Max(check => check.Id.Length) + 2);
        foreach (var check in checks)
        {
            text.Line(check.Status, check.Id, check.Description);
            foreach (var finding in check.Findings)
            {
                text.Note(finding.Subject.Length > 0 ? $"{finding.Subject}: {finding.Message}" : finding.Message);
                text.DetailsAndFix(finding.Details, finding.Fix, indent: "  ");
            }

            if (check.OmittedFindings > 0)
                text.Note($"And {check.OmittedFindings} more.");
        }

        return text.Bytes;
    }

    private static string CountByStatus(IReadOnlyList<MeshCheck> checks)
    {
        var counts = checks.CountBy(check => check.Status).ToDictionary();
        return string.Join(", ", SummaryOrder.Where(counts.ContainsKey).Select(status => $"{counts[status]} {status}"));
    }
}
