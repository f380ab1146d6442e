namespace Konsul.Mesh.Contracts.Rollouts;

/// <summary>A config entry that a rollout changes.</summary>
public sealed record WatchedEntry
{
    /// <summary>The kind of the config entry, such as `service-router`.</summary>
    public string Kind { get; set; } = "";

    /// <summary>The name of the config entry. Outside the default namespace it is `NAMESPACE/NAME`.</summary>
    public string Name { get; set; } = "";

    /// <summary>Whether a revert leaves the entry in force, because restoring it would undo a predicted denial.</summary>
    public bool Kept { get; set; }
}
