using System.Text.Json.Nodes;

namespace Konsul.Mesh.Injection;

/// <summary>The Kubernetes objects around a pod, as far as the caller knows them. All are in the pod's namespace.</summary>
public sealed record InjectionContext
{
    public JsonObject? Namespace { get; init; }

    public IReadOnlyList<JsonObject> ServiceAccounts { get; init; } = [];

    /// <summary>The Services that select the pod.</summary>
    public IReadOnlyList<JsonObject> Services { get; init; } = [];

    public IReadOnlyList<JsonObject> LimitRanges { get; init; } = [];

    public IReadOnlyList<JsonObject> ResourceQuotas { get; init; } = [];

    /// <summary>For a pod template, the name of its workload.</summary>
    public string? WorkloadName { get; init; }
}
