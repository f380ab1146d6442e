using Konsul.Mesh.Contracts.Diagnosis;
using Konsul.Mesh.Server.Features.Diagnostics.Findings;

namespace Konsul.Mesh.Server.Features.Diagnostics;

/// <summary>Turns findings into the records of the API.</summary>
internal static class DiagnosisResponse
{
    private const int MaxFindings = 50;

    /// <param name="findings">The most severe first.</param>
    public static MeshCheck Check(string category, string id, string description, List<Finding> findings) => new()
    {
        Category = category,
        Id = id,
        Description = description,
        Status = StatusOf(findings.FirstOrDefault()?.Status ?? Outcome.Ok),
        Findings = [.. findings.Take(MaxFindings).Select(ToCheckFinding)],
        OmittedFindings = Math.Max(0, findings.Count - MaxFindings),
    };

    public static ExplainedStep Step(string name, Finding result) => new()
    {
        Name = name,
        Status = StatusOf(result.Status),
        Message = result.Message,
        Details = result.Details,
        Fix = result.Fix,
    };

    private static CheckFinding ToCheckFinding(Finding finding) => new()
    {
        Subject = finding.Subject,
        Status = StatusOf(finding.Status),
        Message = finding.Message,
        Details = finding.Details,
        Fix = finding.Fix,
    };

    private static string StatusOf(Outcome outcome) => outcome switch
    {
        Outcome.Ok => DiagnosisStatus.Ok,
        Outcome.Skipped => DiagnosisStatus.Skipped,
        Outcome.Warning => DiagnosisStatus.Warning,
        _ => DiagnosisStatus.Error,
    };
}
