namespace Konsul.Mesh.Model.Catalog;

/// <summary>What the servers have decided about a guarded version.</summary>
public enum VersionVerdict
{
    None,
    Released,
    Rejected,
}

/// <summary>The best state among the instances that would serve instead of a guarded version. Ordered from worst to best.</summary>
public enum OtherInstances
{
    None,

    /// <summary>They are failing, starting or being replaced, and may return.</summary>
    Away,

    /// <summary>The servers have lost contact with them. They may well be serving.</summary>
    Silent,

    Serving,
}

/// <summary>Which calls a guarded version is there for.</summary>
public enum VersionRole
{
    /// <summary>It has no hold.</summary>
    Serving,

    /// <summary>It is held, and other instances take the calls.</summary>
    Held,

    /// <summary>It is held, but takes the calls until the other instances return.</summary>
    StandIn,

    /// <summary>It is held, but takes the calls because no other instance is left.</summary>
    LastLeft,
}

/// <summary>The rule for a version that may be the last one of its service. The servers and the controller both follow it.</summary>
/// <remarks>
/// The absence of other instances never ends a hold: a held version then serves as the last resort, and keeps its verdict or its trial.
/// Only a version that is new and finds nothing to take over from starts without a hold, so that a first deployment or a repair is not
/// delayed.
/// </remarks>
public static class LastVersion
{
    /// <param name="hasHold">Whether any instance of the version is already held.</param>
    public static VersionRole RoleOf(VersionVerdict verdict, bool hasHold, OtherInstances others) => (verdict, others) switch
    {
        (VersionVerdict.Released, _) => VersionRole.Serving,
        (_, OtherInstances.Serving or OtherInstances.Silent) => VersionRole.Held,
        (VersionVerdict.None, _) when !hasHold => VersionRole.Serving,
        (_, OtherInstances.Away) => VersionRole.StandIn,
        _ => VersionRole.LastLeft,
    };

    public static bool IsLastResort(this VersionRole role) => role is VersionRole.StandIn or VersionRole.LastLeft;
}
