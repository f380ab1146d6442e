using Konsul.Mesh.Telemetry.Conditions;

namespace Konsul.Mesh.Api.Features.NodeAgents;

/// <summary>An agent's heartbeat, with the changes that its node's token may make. IDs are in their stored form.</summary>
/// <param name="Version">Of the manifest that the agent has.</param>
public sealed record SyncRequest(string Node, string NodeId, string Address, Dictionary<string, string> Meta, string Version)
{
    public List<CheckResult>? Updates { get; init; }

    public List<string>? RemoveServices { get; init; }

    public List<string>? RemoveChecks { get; init; }

    /// <summary>The instance that last used the agent's directory, whose node the agent may take over at once.</summary>
    public string? Predecessor { get; init; }

    /// <summary>Deregisters the node.</summary>
    public bool Leave { get; init; }

    /// <summary>Set on some heartbeats of an edge agent.</summary>
    public MetricsReport? Metrics { get; init; }

    /// <summary>The agent's lasting faults; null for none.</summary>
    public IReadOnlyList<LastingCondition>? Conditions { get; init; }

    public bool HasChanges() => Updates is not null || RemoveServices is not null || RemoveChecks is not null;
}
