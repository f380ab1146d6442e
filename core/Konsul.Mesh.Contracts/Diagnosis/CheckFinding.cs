using System.ComponentModel.DataAnnotations;

namespace Konsul.Mesh.Contracts.Diagnosis;

/// <summary>One observation of a check, and what to do about it.</summary>
public sealed record CheckFinding
{
    /// <summary>This is the service, server or config entry concerned, and may be empty.</summary>
    public string Subject { get; set; } = "";

    /// <summary>This is the severity.</summary>
    [AllowedValues(DiagnosisStatus.Ok, DiagnosisStatus.Skipped, DiagnosisStatus.Warning, DiagnosisStatus.Error)]
    public string Status { get; set; } = "";

    /// <summary>This says what was found. Backticks mark commands and options.</summary>
    public string Message { get; set; } = "";

    /// <summary>These sentences add evidence and lesser findings.</summary>
    public IReadOnlyList<string> Details { get; set; } = [];

    /// <summary>This says what to do about it, and may be empty.</summary>
    public string Fix { get; set; } = "";
}
