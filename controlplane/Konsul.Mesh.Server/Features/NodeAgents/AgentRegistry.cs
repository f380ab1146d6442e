using System.Collections.Immutable;
using System.Text.Json;
using Konsul.Mesh.Api.Errors;
using Konsul.Mesh.Api.Features.HealthChecks;
using Konsul.Mesh.Api.Features.NodeAgents;
using Konsul.Mesh.Api.Features.Registration;
using Konsul.Mesh.Api.Features.Workloads;
using Konsul.Mesh.Api.Json;
using Konsul.Mesh.Api.Replication;
using Konsul.Mesh.Contracts.Errors;
using Konsul.Mesh.Model;
using Konsul.Mesh.Model.Catalog;
using Konsul.Mesh.Server.Configuration;
using Konsul.Mesh.Server.Features.Registration;
using Konsul.Mesh.State.Catalog;
using Konsul.Mesh.State.Commands;

namespace Konsul.Mesh.Server.Features.NodeAgents;

/// <summary>The server side of a node agent's anti-entropy. A heartbeat that changes nothing is not written to the log.</summary>
internal sealed class AgentRegistry(ReplicatedState state, Heartbeats heartbeats, ServerIdentity identity, TimeProvider time)
{
    private readonly BarrierBatcher _barrier = new(state.BarrierAsync, time);

    /// <exception cref="ApiException">400: the node is invalid. 409: its name is taken.</exception>
    public async Task<SyncResponse> SyncAsync(SyncRequest request, CancellationToken cancellation)
    {
        var node = NodeOf(request);

        // A plain heartbeat can wait to share a barrier. A heartbeat with changes cannot, because a client of the agent waits for it.
        await (request.HasChanges() ? state.BarrierAsync(cancellation) : _barrier.WaitAsync(cancellation));
        var catalog = state.View.Catalog;
        var (known, alive) = (catalog.Node(node.Name), catalog.Check(node.Name, LivenessChecks.NodeCheckId));
        ThrowIfTaken(known, alive, node, request.Predecessor);

        List<Command> commands = [];
        if (request.Leave)
        {
            commands.Add(new Deregister { Node = node.Name });
        }
        else
        {
            var check = OwnRegistration.Liveness(node.Name);
            heartbeats.Record(check);
            var isCurrent = known is not null && (known.Id, known.Address) == (node.Id, node.Address)
                && known.Meta.SequenceEqual(node.Meta);
            if (!isCurrent || alive?.Status != CheckStatus.Passing)
                commands.Add(new Register { Node = node, Checks = [check] });
            commands.AddRange(Changes(request, ManifestOf(catalog, node.Name)));
        }

        if (commands.Count > 0)
            await WriteAsync(commands, cancellation);
        var view = state.View;
        var manifest = ManifestOf(view.Catalog, node.Name);
        var version = CheckDigest.Hash(JsonSerializer.SerializeToUtf8Bytes(manifest, AgentProtocol.Default.NodeManifest));
        return new SyncResponse(view.Index, version, version == request.Version ? null : manifest);
    }

    /// <summary>A check that was removed meanwhile fails the batch. The manifest tells the agent what was not written.</summary>
    private async Task WriteAsync(List<Command> commands, CancellationToken cancellation)
    {
        try
        {
            await state.TryProposeAsync(commands is [var only] ? only : new Batch { Commands = [.. commands] }, cancellation);
        }
        catch (ApiException e) when (e.Code == ApiErrorCode.QuotaExceeded)
        {
            // One record that does not fit must not hold back the node's health or its deregistrations.
            foreach (var command in commands.Count > 1 ? commands : [])
                await WriteAsync([command], cancellation);
        }
    }

    /// <summary>Sidecars that register themselves may share the node. Their entries and the leader's checks are not the agent's.</summary>
    private static NodeManifest ManifestOf(CatalogView catalog, string node)
    {
        var foreign = catalog.Checks(node).Where(WorkloadChecks.IsAppCheck)
            .SelectMany(check => SidecarTranslator.WithSidecar(catalog, node, check.ServiceId)).ToHashSet();
        return new NodeManifest(
            catalog.InstancesOn(node).Where(s => !foreign.Contains(s.Id))
                .ToDictionary(s => s.Id, s => new ServiceDigest(s.ModifyIndex, s.EnableTagOverride ? [.. s.Tags] : null)),
            catalog.Checks(node)
                .Where(c => !foreign.Contains(c.ServiceId) && c.CheckId != LivenessChecks.NodeCheckId && c.Type != CheckKind.Sidecar)
                .ToDictionary(c => c.CheckId, CheckDigest.Of));
    }

    private static IEnumerable<Command> Changes(SyncRequest request, NodeManifest own)
    {
        ImmutableArray<CheckUpdate> updates =
        [
            .. from result in request.Updates ?? []
               where result is not null && own.Checks.ContainsKey(result.Id)
               let output = CheckOutput.Truncate(result.Output, 0)
               select new CheckUpdate
               {
                   Node = request.Node,
                   CheckId = result.Id,
                   Status = result.Status,
                   Output = output,
                   Cause = CheckCause.Reported,
               },
        ];
        if (!updates.IsEmpty)
            yield return new UpdateChecks { Updates = updates };
        var removal = new Deregister
        {
            Node = request.Node,
            ServiceIds = [.. own.Services.Keys.Intersect(request.RemoveServices ?? [])],
            CheckIds = [.. own.Checks.Keys.Intersect(request.RemoveChecks ?? [])],
        };
        if (removal.ServiceIds.Length + removal.CheckIds.Length > 0)
            yield return removal;
    }

    /// <summary>Agents of earlier releases name no instance.</summary>
    private static bool IsOtherInstance(Node known, Node node, string? predecessor) =>
        known.Meta.TryGetValue(AgentNodes.InstanceKey, out var owner) && node.Meta.TryGetValue(AgentNodes.InstanceKey, out var caller)
        && owner != caller && owner != predecessor;

    private void ThrowIfTaken(Node? known, HealthCheck? alive, Node node, string? predecessor)
    {
        var owner = known is null ? null
            : identity.IsServerNode(known) ? "a server"
            : KubernetesCatalog.IsPod(known) ? "a Kubernetes pod"
            : !AgentNodes.Is(known) || alive?.Status != CheckStatus.Passing ? null
            : known.Id != node.Id ? $"the agent at {known.Address}"
            : IsOtherInstance(known, node, predecessor) ? $"another agent with the same address, {known.Address}"
            : null;
        if (owner is not null)
            throw new ApiException(409, $"Node name \"{node.Name}\" is taken by {owner}; choose another with --node");
    }

    private Node NodeOf(SyncRequest request)
    {
        if (Names.CheckName(request.Node) is { } reason)
            throw ApiException.BadRequest($"Invalid node name: \"{JsonValues.Shown(request.Node)}\" {reason}");
        if (!Guid.TryParse(request.NodeId, out _) || request.Address.Length == 0 || !request.Meta.ContainsKey(AgentNodes.MetaKey)
            || request.Meta.ContainsValue(null!))
        {
            throw ApiException.BadRequest($"An agent needs a node ID, an address and the node metadata {AgentNodes.MetaKey}");
        }

        var meta = request.Meta.ToImmutableSortedDictionary(StringComparer.Ordinal);
        ServiceTranslator.CheckAddress("Address", request.Address);
        ServiceTranslator.CheckMeta("Invalid Node Meta", meta);
        return new Node
        {
            Id = request.NodeId,
            Name = request.Node,
            Address = request.Address,
            Datacenter = identity.Datacenter,
            Meta = meta,
            TaggedAddresses = OwnRegistration.AddressesOf(request.Address),
        };
    }
}
