namespace Konsul.Mesh.Contracts.Routes;

/// <summary>The routes of rollouts. The primary datacenter serves them, except that each datacenter has its own versions.</summary>
public static class RolloutRoutes
{
    public static readonly MeshRoute List = new("GET", "/v1/mesh/rollouts", "listRollouts")
    {
        Summary = "Lists the running and recent rollouts that have an entry or a service in the namespace, newest first.",
        Permission = "A rollout is left out unless the token may read all its entries, or the service of a deployment.",
        Parameters =
        [
            new("stale", "Lets a server without a leader respond from its own state.") { IsFlag = true },
            new("consistent", "Makes the read linearizable.") { IsFlag = true },
        ],
        Response = MeshJson.Default.IReadOnlyListRolloutReport,
    };

    public static readonly MeshRoute Start = new("POST", "/v1/mesh/rollouts", "startRollout")
    {
        Summary = "Starts a guarded change or a canary release. Repeating a request with its `ID` returns the same rollout. The status "
            + "is 409 if an entry has changed or is being watched, and 429 if too many rollouts are running.",
        Permission = "The token must be allowed to read and write each entry. A canary release needs `service:write`.",
        Parameters =
        [
            new("dry-run", "Makes the same checks, and writes nothing.") { IsFlag = true },
        ],
        Request = MeshJson.Default.StartRolloutRequest,
        Response = MeshJson.Default.RolloutReport,
    };

    public static readonly MeshRoute Get = new("GET", "/v1/mesh/rollout/{id}", "getRollout")
    {
        Summary = "Returns a rollout with its current evidence.",
        Permission = "The token must be allowed to read all its entries. Calls are left out unless it may read their source or their "
            + "destination.",
        Parameters =
        [
            new("id", "The UUID of the rollout.") { IsRequired = true },
            new("stale", "Lets a server without a leader respond from its own state.") { IsFlag = true },
            new("consistent", "Makes the read linearizable.") { IsFlag = true },
        ],
        Response = MeshJson.Default.RolloutReport,
    };

    public static readonly MeshRoute End = new("POST", "/v1/mesh/rollout/{id}", "endRollout")
    {
        Summary = "Ends a running rollout. The status is 409 if it has already ended.",
        Permission = "The token must be allowed to read and write all its entries.",
        Parameters =
        [
            new("id", "The UUID of the rollout.") { IsRequired = true },
            new("action", "`abort` restores the previous revisions, and `promote` keeps the change.")
            {
                IsRequired = true,
                Values = ["abort", "promote"],
            },
        ],
        Response = MeshJson.Default.RolloutReport,
    };

    public static readonly MeshRoute Versions = new("GET", "/v1/mesh/versions", "listVersions")
    {
        Summary = "Lists the guarded versions in this datacenter: those that have instances, and the last decided ones of each service.",
        Permission = "A version is left out unless the token has `service:read` for its service.",
        Parameters =
        [
            new("service", "Lists only the versions with this identity, or those that callers reach under this name."),
            new("version", "Lists only the version with this name."),
            new("stale", "Lets a server without a leader respond from its own state.") { IsFlag = true },
            new("consistent", "Makes the read linearizable.") { IsFlag = true },
        ],
        Response = MeshJson.Default.IReadOnlyListGuardedVersion,
    };

    public static readonly MeshRoute Decide = new("POST", "/v1/mesh/versions", "decideVersion")
    {
        Summary = "Releases or rejects a held version without waiting for its trial, or gives a rejected one a new trial. The status is "
            + "409 if the version has been released, and for a retry if it is not rejected or has no ready instance.",
        Permission = "The token needs `service:write` for the version's identity, and for each service under which callers reach it.",
        Parameters =
        [
            new("service", "The identity of the version's instances.") { IsRequired = true },
            new("version", "The name of the version.") { IsRequired = true },
            new("action", "`promote` releases the version, even after it was rejected. `abort` rejects it. `retry` begins a new trial.")
            {
                IsRequired = true,
                Values = ["abort", "promote", "retry"],
            },
        ],
        Response = MeshJson.Default.RolloutReport,
    };
}
