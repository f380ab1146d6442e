namespace Konsul.Mesh.Contracts.Rehearsal;

/// <summary>What a change does to observed calls.</summary>
public static class CallEffect
{
    /// <summary>The calls will be denied.</summary>
    public const string Deny = "deny";

    /// <summary>The calls may be denied, depending on something that was not observed.</summary>
    public const string MayDeny = "may-deny";

    /// <summary>The calls are denied now and will be allowed.</summary>
    public const string Allow = "allow";

    /// <summary>Calls that are denied now may be allowed.</summary>
    public const string MayAllow = "may-allow";
}
