using System.Collections.Immutable;
using Konsul.Mesh.Model.Snapshots;

namespace Konsul.Mesh.Discovery.Diagnosis;

/// <summary>Where a gateway's attached routes take a request.</summary>
/// <param name="Path">It has the matching rule alone.</param>
/// <param name="RulesOfHost">In the order in which they are tried. The path has only the one that takes the request.</param>
public sealed record GatewayMatch(UpstreamPath Path, IngressPort Port, string Authority, ImmutableArray<RouteRule> RulesOfHost);
