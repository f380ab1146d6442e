namespace Konsul.Mesh.Telemetry.Conditions;

/// <summary>The state of a log event that is meant for the <see cref="ConditionRegistry"/>.</summary>
/// <param name="Message">Null if the fault has ended.</param>
/// <param name="IsAttempt">Whether it tells of one failed attempt, and not of a state.</param>
public sealed record ConditionChange(Condition Condition, string? Message, bool IsAttempt);
