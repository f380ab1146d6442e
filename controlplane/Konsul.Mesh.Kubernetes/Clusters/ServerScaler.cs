using System.Collections.Immutable;
using System.Text.Json.Nodes;
using k8s.Models;
using Konsul.Mesh.Kubernetes.Runtime;

namespace Konsul.Mesh.Kubernetes.Clusters;

/// <summary>Moves the servers toward the desired count and settings, one safe step at a time. Every step can be repeated.</summary>
/// <param name="deleteClaim">Deletes a PersistentVolumeClaim by name, if it exists.</param>
internal sealed class ServerScaler(ServerClient server, ResourceCache<V1Pod> pods, Func<string, CancellationToken, Task> deleteClaim)
{
    private const string JoinVariable = "KONSUL_RETRY_JOIN";
    private const string IntentionVariable = "KONSUL_DEFAULT_INTENTION_POLICY";

    /// <summary>The variables for the settings in which <paramref name="spec"/> differs from the release.</summary>
    public static ImmutableSortedDictionary<string, string> Overrides(ServerSet set, ClusterSpec spec)
    {
        var env = ImmutableSortedDictionary<string, string>.Empty;
        if (spec.LogLevel is { } level && level != set.Release.LogLevel)
            env = env.Add("KONSUL_LOG_LEVEL", level);
        if (spec.DefaultIntentionPolicy is { } policy && policy != set.Release.DefaultIntentionPolicy)
            env = env.Add(IntentionVariable, policy);

        // A release of one server has no join addresses, so each added server would create a cluster of its own.
        // The variable then stays, because removing it would restart the last server for nothing.
        var isCluster = (spec.Replicas ?? set.Release.Replicas) > 1 || set.Env.ContainsKey(JoinVariable);
        if (isCluster && !set.HasJoinAddresses && !set.Release.Etcd)
            env = env.Add(JoinVariable, $"{ServerSet.Name}-peers.{set.Namespace}.svc:7000");
        return env;
    }

    /// <summary>Whether the spec needs a restart that would lose all data, and is therefore not applied.</summary>
    public static bool WouldLoseData(ServerSet set, ClusterSpec spec) => set.IsOnlyCopy && !Overrides(set, spec).SequenceEqual(set.Env);

    /// <returns>The next state to store, and what the change is waiting for.</returns>
    public async Task<(ServerSet Next, string? Waiting)> StepAsync(ServerSet set, ClusterSpec spec, CancellationToken cancellationToken)
    {
        var desired = spec.Replicas ?? set.Release.Replicas;
        if (set.Replicas == 0)
            return (set, "the StatefulSet was scaled to 0, so the controller leaves it alone");
        if (set.IsRemoving && set.Replicas <= set.Members && set.Replicas >= set.Members - 1)
            return await RemoveLastAsync(set, desired, cancellationToken);

        // kubectl scale or helm rollback took pods away that still count toward the quorum. They come back, and are then removed properly.
        if (set.Replicas != set.Members)
            return (set with { Replicas = Math.Max(set.Replicas, set.Members), Members = Math.Max(set.Replicas, set.Members) }, null);
        if (desired < set.Replicas)
            return (set with { IsRemoving = true }, null);

        // New servers join as learners, so any number can be added at once.
        return (WouldLoseData(set, spec) ? set : set with { Replicas = desired, Members = desired, Env = Overrides(set, spec) }, null);
    }

    /// <summary>
    /// Options alone cannot open a cluster that denies by default, so this sends the command once every server runs with the option.
    /// </summary>
    /// <returns>Why the servers still deny, if they should allow.</returns>
    public async Task<string?> ApplyDefaultAllowAsync(ServerSet set, CancellationToken cancellationToken)
    {
        var policy = set.Env.GetValueOrDefault(IntentionVariable, set.Release.DefaultIntentionPolicy);
        if (policy != "allow" || !set.IsRolledOut)
            return null;
        try
        {
            // It writes nothing if they already allow.
            await server.PutAsync("/v1/mesh/security?default-intention-policy=allow", new JsonObject(), cancellationToken);
            return null;
        }
        catch (Exception e) when (e is ServerException or HttpRequestException)
        {
            return $"cannot allow calls by default yet: {e.Message}";
        }
    }

    private async Task<(ServerSet, string?)> RemoveLastAsync(ServerSet set, int desired, CancellationToken cancellationToken)
    {
        var name = ServerSet.PodName(set.Members - 1);
        if (set.Replicas == set.Members)
        {
            // With etcd there is no quorum to keep, and a server can only be removed once it has stopped.
            var ids = set.Release.Etcd ? [] : await FindAsync(set, name, cancellationToken);
            if (ids.Count > 0 && desired >= set.Members)
                return (set with { IsRemoving = false }, null);
            if (Enumerable.Range(0, set.Members - 1).Select(ServerSet.PodName).FirstOrDefault(pod => !IsReady(set, pod)) is { } unready)
                return (set, $"{unready} must be ready before {name} is removed");
            await RemoveAsync(ids, cancellationToken);
            return (set with { Replicas = set.Members - 1 }, null);
        }

        if (pods.Get(set.Namespace, name) is not null)
            return (set, $"waiting for {name} to stop");

        // Under Raft too: a server that was still starting may have joined after the first attempt.
        await RemoveAsync(await FindAsync(set, name, cancellationToken), cancellationToken);

        // A removed server refuses to start on its old data.
        if (set.HasVolumes)
            await deleteClaim($"data-{name}", cancellationToken);
        return (set with { Members = set.Replicas, IsRemoving = false }, null);
    }

    private bool IsReady(ServerSet set, string name) => pods.Get(set.Namespace, name) is { Metadata.DeletionTimestamp: null } pod
        && pod.Status?.Conditions?.Any(c => c is { Type: "Ready", Status: "True" }) == true;

    /// <summary>The IDs of the members with this name. There are several if a pod lost its data.</summary>
    private async Task<List<string>> FindAsync(ServerSet set, string name, CancellationToken cancellationToken)
    {
        var (path, key) = set.Release.Etcd ? ("autopilot/state", "Name") : ("raft/configuration", "Node");
        var members = (await server.GetAsync($"/v1/operator/{path}", cancellationToken))?["Servers"] switch
        {
            JsonArray list => list,
            JsonObject byId => byId.Select(member => member.Value),
            _ => throw new HttpRequestException($"/v1/operator/{path} lists no servers"),
        };
        return [.. members.Where(member => (string?)member![key] == name).Select(member => (string)member!["ID"]!)];
    }

    /// <summary>The leader refuses a removal that would risk the quorum.</summary>
    private async Task RemoveAsync(List<string> ids, CancellationToken cancellationToken)
    {
        foreach (var id in ids)
            await server.DeleteAsync($"/v1/operator/raft/peer?id={Uri.EscapeDataString(id)}", cancellationToken);
    }
}
