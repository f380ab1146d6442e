using System.ComponentModel.DataAnnotations;

namespace Konsul.Mesh.Contracts.Diagnosis;

/// <summary>What happens to a call at one step.</summary>
public sealed record ExplainedStep
{
    /// <summary>This names the step, such as `upstream`, `route` or `intention`.</summary>
    public string Name { get; set; } = "";

    /// <summary>This is the result of the step.</summary>
    [AllowedValues(DiagnosisStatus.Ok, DiagnosisStatus.Skipped, DiagnosisStatus.Warning, DiagnosisStatus.Error)]
    public string Status { get; set; } = "";

    /// <summary>This says what was found. Backticks mark commands and options.</summary>
    public string Message { get; set; } = "";

    /// <summary>These sentences add evidence and lesser findings.</summary>
    public IReadOnlyList<string> Details { get; set; } = [];

    /// <summary>This says what to do about it, and may be empty.</summary>
    public string Fix { get; set; } = "";
}
