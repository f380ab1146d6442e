using System.Collections.Immutable;
using Konsul.Mesh.Model.ConfigEntries.Parts;

namespace Konsul.Mesh.Model.Chains;

/// <param name="Definition">The route as written, or the catch-all route.</param>
/// <param name="NextNode">Empty for a redirect or direct response.</param>
public sealed record ChainRoute(ServiceRoute Definition, string NextNode)
{
    /// <summary>Where copies go, in the order of <see cref="ServiceRoute.AllMirrors"/>.</summary>
    public ImmutableArray<string> MirrorNodes { get; init; } = [];
}
