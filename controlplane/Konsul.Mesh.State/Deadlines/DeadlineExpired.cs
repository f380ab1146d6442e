namespace Konsul.Mesh.State.Deadlines;

/// <summary>The table that owns the item must remove it and its deadline.</summary>
internal readonly record struct DeadlineExpired(DeadlineKind Kind, string Key);
