namespace Konsul.Mesh.Model.Catalog;

/// <summary>The liveness checks that the leader maintains.</summary>
public static class LivenessChecks
{
    /// <summary>The node check's ID, which Consul clients depend on.</summary>
    public const string NodeCheckId = "serfHealth";

    /// <summary>The id of the check that puts a node into maintenance mode.</summary>
    public const string NodeMaintenanceId = "_node_maintenance";

    /// <summary>The type of the check that tracks whether a sidecar has a discovery stream to any server.</summary>
    public const string SidecarType = "sidecar";

    /// <summary>Followed by the service id, the id of the check by which a self-registering proxy reports on its app.</summary>
    public const string AppCheckPrefix = "konsul-app:";

    // The outputs below imply a cause (see CheckCauses), so their texts must not change.

    /// <summary>Consul's output for a failed node.</summary>
    public const string NodeGone = "Agent not live or unreachable";

    public const string NoHeartbeat = "No heartbeat: the proxy has stopped or cannot reach the servers";

    public const string TimedOut = "Timed out after";

    public const string TtlExpired = "TTL expired";
}
