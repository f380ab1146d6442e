namespace Konsul.Mesh.State.Catalog;

internal readonly record struct NodeRemoved(string Node);

/// <summary>A check turned critical or was removed.</summary>
internal readonly record struct CheckLost(string Node, string CheckId);

/// <summary>The instances of a terminating gateway, or their health, changed.</summary>
internal readonly record struct TerminatingGatewayChanged(string Name);
