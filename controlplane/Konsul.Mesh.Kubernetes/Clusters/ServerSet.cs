using System.Collections.Immutable;
using System.Text.Json;
using System.Text.Json.Nodes;
using k8s.Models;

namespace Konsul.Mesh.Kubernetes.Clusters;

/// <summary>
/// The servers' StatefulSet. The controller changes only the replica count, which the chart reads back on upgrade, and an annotation
/// and variables that the chart never renders. Helm therefore neither reverts its changes nor conflicts with them.
/// </summary>
internal sealed record ServerSet(Release Release, string Namespace)
{
    public const string Name = "konsul-server";
    private const string ReleaseKey = "konsul.io/release";
    private const string StateKey = "konsul.io/controller-state";

    public int Replicas { get; init; }

    /// <summary>How many servers may belong to the cluster. It exceeds <see cref="Replicas"/> if pods went without being removed.</summary>
    public int Members { get; init; }

    /// <summary>Whether the last member is being removed. Stored first, so that a new leader finishes the job.</summary>
    public bool IsRemoving { get; init; }

    /// <summary>The variables that the controller has set. They override the servers' configuration file.</summary>
    public ImmutableSortedDictionary<string, string> Env { get; init; } = ImmutableSortedDictionary<string, string>.Empty;

    public bool HasVolumes { get; init; }

    public bool HasJoinAddresses { get; init; }

    public int ReadyReplicas { get; init; }

    public bool IsRolledOut { get; init; }

    /// <summary>Null if the chart did not install it with a controller.</summary>
    public static ServerSet? From(V1StatefulSet set)
    {
        if (set.GetAnnotation(ReleaseKey) is not { } release)
            return null;
        var replicas = set.Spec.Replicas ?? 1;
        var state = set.GetAnnotation(StateKey) is { } text ? JsonSerializer.Deserialize<State>(text, JsonSerializerOptions.Web) : null;
        var container = set.Spec.Template.Spec.Containers.First(c => c.Name == Name);
        return new ServerSet(JsonSerializer.Deserialize<Release>(release, JsonSerializerOptions.Web)!, set.Namespace())
        {
            Replicas = replicas,
            Members = state?.Members ?? 0,
            IsRemoving = state?.Removing ?? false,
            Env = (container.Env ?? []).Where(e => state?.Env.Contains(e.Name) == true)
                .ToImmutableSortedDictionary(e => e.Name, e => e.Value),
            HasVolumes = set.Spec.VolumeClaimTemplates is { Count: > 0 },
            HasJoinAddresses = container.Args?.Any(a => a.StartsWith("--retry-join=", StringComparison.Ordinal)) ?? false,
            ReadyReplicas = set.Status?.ReadyReplicas ?? 0,
            IsRolledOut = set.Status?.ObservedGeneration == set.Generation() && set.Status?.UpdatedReplicas == replicas,
        };
    }

    public static string PodName(int ordinal) => $"{Name}-{ordinal}";

    /// <summary>Whether a restart, which any change of <see cref="Env"/> causes, would lose all data.</summary>
    public bool IsOnlyCopy => Replicas == 1 && !HasVolumes && !Release.Etcd;

    /// <summary>The strategic merge patch that leads to <paramref name="next"/>, or null if nothing differs.</summary>
    public JsonObject? PatchTo(ServerSet next, string resourceVersion)
    {
        JsonNode[] variables =
        [
            .. next.Env.Except(Env).Select(e => new JsonObject { ["name"] = e.Key, ["value"] = e.Value }),
            .. Env.Keys.Except(next.Env.Keys).Select(name => new JsonObject { ["name"] = name, ["$patch"] = "delete" }),
        ];
        if (variables.Length == 0 && (Replicas, Members, IsRemoving) == (next.Replicas, next.Members, next.IsRemoving))
            return null;

        var spec = new JsonObject { ["replicas"] = next.Replicas };
        if (variables.Length > 0)
        {
            var container = new JsonObject { ["name"] = Name, ["env"] = new JsonArray(variables) };
            spec["template"] = new JsonObject { ["spec"] = new JsonObject { ["containers"] = new JsonArray(container) } };
        }

        var state = JsonSerializer.Serialize(new State(next.Members, next.IsRemoving, [.. next.Env.Keys]), JsonSerializerOptions.Web);
        return new JsonObject
        {
            ["metadata"] = new JsonObject
            {
                ["resourceVersion"] = resourceVersion,
                ["annotations"] = new JsonObject { [StateKey] = state },
            },
            ["spec"] = spec,
        };
    }

    private sealed record State(int Members, bool Removing, string[] Env);
}
