namespace Konsul.Mesh.Contracts.Rollouts;

/// <summary>What has become of a guarded version.</summary>
public static class VersionState
{
    /// <summary>Its trial has not begun, because none of its instances is ready or another trial comes first.</summary>
    public const string Waiting = "waiting";

    /// <summary>Its instances are held, and get a share of the calls.</summary>
    public const string Trial = "trial";

    /// <summary>Its instances serve like any other, and are never held again.</summary>
    public const string Released = "released";

    /// <summary>Its instances stay held, and get calls only as a last resort, until it is promoted or passes a retry.</summary>
    public const string Rejected = "rejected";
}
