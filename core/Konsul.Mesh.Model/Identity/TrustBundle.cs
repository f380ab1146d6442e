using System.Collections.Immutable;

namespace Konsul.Mesh.Model.Identity;

/// <summary>The roots that vouch for one trust domain. An empty bundle trusts nothing.</summary>
/// <param name="TrustDomain">The domain these roots may vouch for; an id of another domain is refused even if its chain builds.</param>
/// <param name="Roots">DER of each root certificate, the active one first.</param>
public sealed record TrustBundle(TrustDomain TrustDomain, ImmutableArray<ReadOnlyMemory<byte>> Roots)
{
    public static TrustBundle Empty { get; } = new(default, []);

    /// <summary>The name of the peering that these roots came from; empty for this mesh's own.</summary>
    public string Peer { get; init; } = "";

    /// <summary>The bundles of peers. They travel with this one, but its verifier does not trust them.</summary>
    public ImmutableArray<TrustBundle> Peers { get; init; } = [];

    /// <summary>Whether proxies may use TLS 1.2 besides 1.3. Only a development server says so.</summary>
    public bool AllowsTls12 { get; init; }

    /// <summary>Compares the content, without <see cref="Peers"/> and <see cref="AllowsTls12"/>.</summary>
    public bool HasSameRoots(TrustBundle other) => (TrustDomain, Peer, Roots.Length) == (other.TrustDomain, other.Peer, other.Roots.Length)
        && Roots.Zip(other.Roots).All(pair => pair.First.Span.SequenceEqual(pair.Second.Span));
}
