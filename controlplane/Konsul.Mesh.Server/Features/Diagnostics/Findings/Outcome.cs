namespace Konsul.Mesh.Server.Features.Diagnostics.Findings;

/// <summary>The result of a check or a step, by increasing severity.</summary>
internal enum Outcome
{
    Ok,
    Skipped,
    Warning,
    Error,
}
