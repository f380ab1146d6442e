using System.Collections.Immutable;
using Konsul.Mesh.Model.Intentions;

namespace Konsul.Mesh.State.Rollouts;

/// <summary>Calls that a change can affect.</summary>
/// <param name="Subject">The name of the entries that changed.</param>
/// <param name="Source">The only caller; null for any.</param>
/// <param name="Before">The services that the calls could reach before the change.</param>
/// <param name="Services">Those that they can reach before or after it. May be wildcards.</param>
public sealed record CallScope(string Subject, string? Source, ImmutableArray<string> Before, ImmutableArray<string> Services)
{
    /// <summary>
    /// Whether the calls may go to any service, or to any in a namespace: the change is mesh-wide, or is about all that one source calls.
    /// </summary>
    public bool HasWildcard => Services.Any(Intention.IsWildcard);

    public bool Covers(string service) => Services.Any(s => s == service || s == Intention.Everything || Intention.Covers(s, service));
}
