using System.Collections.Immutable;

namespace Konsul.Mesh.Server.Features.Keys;

/// <summary>Where a server's key-encryption keys come from.</summary>
internal interface IKeySource
{
    /// <summary>For messages.</summary>
    string Name { get; }

    /// <summary>The first key is the one for a new cluster, and the one that a rotation switches to.</summary>
    /// <exception cref="Hosting.Lifecycle.StartupException">The source is unavailable (69) or malformed (65).</exception>
    Task<ImmutableArray<KeyEncryptionKey>> LoadAsync(CancellationToken cancellation);
}
