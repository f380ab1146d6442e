using Konsul.Mesh.Api.Errors;
using Konsul.Mesh.Model.Versioning;
using Konsul.Mesh.State.Commands;
using Konsul.Mesh.State.ConfigEntries;
using Konsul.Mesh.State.Federation;

namespace Konsul.Mesh.Api.Replication;

/// <summary>Holds back the use of a <see cref="ServerFeatures">feature</see> until every server that would read it supports it.</summary>
public sealed class FeatureGate(ReplicatedState state)
{
    /// <summary>Null on a node agent.</summary>
    public ISecondaryFeatures? Secondaries { get; set; }

    /// <summary>The features that every server of this datacenter supports.</summary>
    public IEnumerable<string> Enabled => ServerFeatures.Current.Where(IsEnabled);

    public bool IsEnabled(string feature) => ServersLacking(feature).Count == 0;

    public IReadOnlyList<string> ServersLacking(string feature)
    {
        var view = state.View;
        var lacking = AnnouncedFeatures.Members(view).Where(server => !AnnouncedFeatures.Of(view, server).Contains(feature));
        return [.. lacking.Select(server => server.Name).Distinct().Order(StringComparer.Ordinal)];
    }

    /// <exception cref="ApiException">503: a server of this datacenter lacks the feature.</exception>
    public async Task RequireAsync(string feature, CancellationToken cancellationToken)
    {
        if (IsEnabled(feature))
            return;
        await state.BarrierAsync(cancellationToken);
        if (ServersLacking(feature) is [_, ..] servers)
        {
            throw ApiException.FeatureUnavailable(
                feature,
                $"The feature \"{feature}\" is not available until all servers support it: upgrade and restart, or remove, "
                + string.Join(", ", servers));
        }
    }

    /// <exception cref="ApiException">503: a server that would apply the command, in any datacenter, lacks a feature.</exception>
    public async Task RequireAsync(Command command, CancellationToken cancellationToken)
    {
        if (command is Batch batch)
        {
            foreach (var part in batch.Commands)
                await RequireAsync(part, cancellationToken);
        }
        else if (command is ApplyConfigSet set)
        {
            foreach (var write in set.Changes.Writes)
                await RequireAsync(write, cancellationToken);
        }
        else if (command.RequiredFeature() is { } feature)
        {
            await RequireAsync(feature, cancellationToken);
            if (ReplicatedRecords.IsWrittenBy(command))
                await RequireInSecondariesAsync(feature, cancellationToken);
        }
    }

    /// <summary>A secondary that cannot decode one record stops replicating all of them, token deletions included.</summary>
    public async Task RequireInSecondariesAsync(string feature, CancellationToken cancellationToken)
    {
        // Once such a record exists, a refusal would protect no secondary and would block changes such as a deny intention.
        if (Secondaries is not { } secondaries || secondaries.Lacking(feature).Count == 0 || ReplicatedRecords.Use(state.View, feature))
            return;
        await secondaries.RefreshAsync(cancellationToken);
        if (secondaries.Lacking(feature) is [_, ..] datacenters)
        {
            throw ApiException.FeatureUnavailable(
                feature,
                $"The feature \"{feature}\" is not available in replicated records until all datacenters support it: "
                + "upgrade, reconnect or remove " + string.Join(", ", datacenters));
        }
    }
}
