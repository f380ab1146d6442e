namespace Konsul.Mesh.Server.Features.Federation;

/// <summary>Copies one kind of data from the primary datacenter, on a secondary's leader.</summary>
internal interface IReplicator
{
    /// <summary>How long one blocking query waits for a change.</summary>
    static readonly TimeSpan Wait = TimeSpan.FromSeconds(10);

    /// <summary>The primary's index of the last change that is here; 0 if unknown.</summary>
    ulong Index { get; }

    /// <summary>Forgets its progress, because the leader or the primary has changed.</summary>
    void Reset();

    /// <summary>Waits for changes and applies them.</summary>
    Task ReplicateAsync(string primary, ReplicationLag lag, CancellationToken cancellation);
}
