namespace Konsul.Mesh.Proxy.NodeAgent.Edge;

/// <summary>What stays in memory of a <see cref="QueuedWrite"/>. The rest is read from its file when it is needed.</summary>
internal sealed record QueueEntry(long Sequence, string Key, long Size, bool IsDelete)
{
    public static QueueEntry Of(QueuedWrite write) => new(write.Sequence, write.Key, write.Size, write.Value is null);
}
