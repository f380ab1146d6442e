using Konsul.Mesh.Model.Snapshots;

namespace Konsul.Mesh.Discovery.Diagnosis;

/// <summary>Where a gateway's attached routes take a request.</summary>
/// <param name="Path">It has the matching rule alone.</param>
/// <param name="EvadesRestriction">The gateway refuses the path, because an app could read it as that of another, restricted rule.</param>
public sealed record GatewayMatch(UpstreamPath Path, IngressPort Port, string Authority, bool EvadesRestriction);
