namespace Konsul.Mesh.Model.Catalog;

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
