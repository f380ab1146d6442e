using System.Collections.Immutable;

namespace Konsul.Mesh.Server.Features.Keys;

/// <summary>Returns all keys of the first other server that has a wanted one; empty if none does.</summary>
internal delegate Task<ImmutableArray<KeyEncryptionKey>> PeerKeyLookup(Func<KeyEncryptionKey, bool> wanted, CancellationToken cancellation);
