using System.Collections.Immutable;

namespace Konsul.Mesh.Model.Snapshots;

/// <summary>Where a gateway applies a route table. <see cref="ConfigEntries.AttachedRoute"/> describes the fields.</summary>
public sealed record RouteAttachment(ImmutableArray<string> Listeners, ImmutableArray<string> Hostnames, string Order);
