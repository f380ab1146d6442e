namespace Konsul.Mesh.Model.Catalog;

/// <summary>Finds out why a check is critical. Nothing else may read a check's output for that.</summary>
public static class CheckCauses
{
    private const string MaintenanceType = "maintenance";

    private static readonly string[] NoResponseTexts =
        [LivenessChecks.TimedOut, LivenessChecks.TtlExpired, "No route to host", "Network is unreachable"];

    /// <returns>Null unless the check is critical.</returns>
    public static CheckCause? Cause(this HealthCheck check) =>
        check.Status == CheckStatus.Critical ? check.StatedCause ?? Implied(check) : null;

    /// <summary>The check as it is stored: a cause that its other fields imply is left out, as any default is.</summary>
    public static HealthCheck WithoutImpliedCause(this HealthCheck check)
    {
        var isRedundant = check.StatedCause is { } stated && (check.Status != CheckStatus.Critical || stated == Implied(check));
        return isRedundant ? check with { StatedCause = null } : check;
    }

    /// <summary>
    /// The cause of a record that states none, such as those of the catalog API, through which the controller writes. Stored records
    /// depend on these rules, so they must not change.
    /// </summary>
    private static CheckCause Implied(HealthCheck check) => check switch
    {
        { Output: GuardedVersions.HeldOutput } => CheckCause.Held,
        { Type: LivenessChecks.SidecarType } => CheckCause.NoHeartbeat,
        { CheckId: LivenessChecks.NodeCheckId, Output: LivenessChecks.NodeGone } => CheckCause.NoHeartbeat,
        { Type: MaintenanceType } or { Output: KubernetesCatalog.Terminating } => CheckCause.Withdrawn,
        _ when check.Output.EndsWith(LivenessChecks.NoHeartbeat, StringComparison.Ordinal) => CheckCause.NoHeartbeat,
        _ when check.Output.StartsWith(KubernetesCatalog.NotAnEndpoint, StringComparison.Ordinal) => CheckCause.Unselected,

        // The checks that an agent runs have no type in the catalog. Their timeouts are reported failures.
        { Type: "" } => CheckCause.Reported,
        _ when NoResponseTexts.Any(text => check.Output.Contains(text, StringComparison.Ordinal)) => CheckCause.NoResponse,
        _ => CheckCause.Reported,
    };
}
