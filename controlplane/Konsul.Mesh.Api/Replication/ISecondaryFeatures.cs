namespace Konsul.Mesh.Api.Replication;

/// <summary>The features of the datacenters that replicate from this one.</summary>
public interface ISecondaryFeatures
{
    /// <summary>The secondaries that are not known to support a feature. Empty outside the primary datacenter.</summary>
    IReadOnlyList<string> Lacking(string feature);

    Task RefreshAsync(CancellationToken cancellationToken);
}
