namespace Konsul.Mesh.Contracts.Diagnosis;

/// <summary>The results of a check or a step, by increasing severity.</summary>
public static class DiagnosisStatus
{
    /// <summary>Nothing is wrong.</summary>
    public const string Ok = "ok";

    /// <summary>Nothing was examined, because it does not apply or the token may not read it.</summary>
    public const string Skipped = "skipped";

    /// <summary>Something may fail, or could not be determined.</summary>
    public const string Warning = "warning";

    /// <summary>Something fails.</summary>
    public const string Error = "error";
}
