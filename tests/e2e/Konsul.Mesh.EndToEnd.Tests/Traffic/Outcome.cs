namespace Konsul.Mesh.EndToEnd.Tests.Traffic;

/// <summary>How a <see cref="Call"/> ended for its client.</summary>
public enum Outcome
{
    Succeeded,
    Failed,
    Denied,
}
