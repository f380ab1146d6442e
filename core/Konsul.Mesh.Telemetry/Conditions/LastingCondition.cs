namespace Konsul.Mesh.Telemetry.Conditions;

/// <summary>A <see cref="Condition"/> that has held for long enough to be reported.</summary>
/// <param name="Message">The latest one, without credentials.</param>
public sealed record LastingCondition(string Name, bool IsError, string Message, string Fix)
{
    /// <summary>The most that one program reports.</summary>
    public const int MaxCount = 16;

    /// <summary>Of each text, in characters.</summary>
    public const int MaxLength = 400;
}
