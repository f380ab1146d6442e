using System.Collections.Immutable;
using Konsul.Mesh.Model.Kv;

namespace Konsul.Mesh.Server.Features.EtcdGateway;

/// <summary>What one command did to keys.</summary>
/// <param name="Revision">Its index.</param>
/// <param name="Entries">Sorted by key; what is null before was created, what is null after was deleted.</param>
internal sealed record KeyChange(ulong Revision, ImmutableArray<(KvEntry? Before, KvEntry? After)> Entries)
{
    /// <summary>About what it holds on to, bytes.</summary>
    public long Size { get; } = Entries.Sum(e => 200L + (e.Before?.Value.Length ?? 0) + (e.After?.Value.Length ?? 0));
}
