namespace Konsul.Mesh.Contracts.Rehearsal;

/// <summary>What a set of intentions decides about observed calls.</summary>
public static class CallVerdict
{
    /// <summary>The calls are allowed.</summary>
    public const string Allow = "allow";

    /// <summary>The calls are denied.</summary>
    public const string Deny = "deny";

    /// <summary>The decision depends on something that was not observed, or that the token may not read.</summary>
    public const string Undetermined = "undetermined";
}
