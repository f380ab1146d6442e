using Konsul.Mesh.Contracts.Diagnosis;
using Konsul.Mesh.Server.Features.Diagnostics.Findings;

namespace Konsul.Mesh.Server.Features.Diagnostics;

/// <summary>One line of <c>konsulctl check</c>.</summary>
/// <param name="Description">What holds if it passes.</param>
internal sealed record CheckDefinition(
    string Category, string Id, string Description, CheckDefinition.Condition Needs, Func<CheckRun, IEnumerable<Finding>> Find)
{
    /// <summary>Without this, the check is left out. As a skipped one it would fail --strict where nothing is amiss.</summary>
    public Condition? AppearsWith { get; init; }

    public bool Applies(CheckRun run) => AppearsWith?.Holds(run) != false;

    public MeshCheck Run(CheckRun run)
    {
        var findings = Needs.Holds(run) ? Find(run) : [Finding.Skipped(Needs.Refusal)];
        var sorted = findings.DistinctBy(finding => (finding.Subject, finding.Message))
            .OrderByDescending(finding => finding.Status)
            .ThenBy(finding => finding.Subject, StringComparer.Ordinal);
        return DiagnosisResponse.Check(Category, Id, Description, [.. sorted]);
    }

    /// <param name="Text">For the manual.</param>
    /// <param name="Refusal">Why a check that needs it was skipped.</param>
    internal sealed record Condition(string Text, Func<CheckRun, bool> Holds, string Refusal = "");
}
