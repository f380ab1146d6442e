namespace Konsul.Mesh.Proxy.Core.Clusters.Dialing;

/// <summary>A peer that used HTTP/2 has negotiated kmux/1. Nothing was sent, so the request can use the new link.</summary>
internal sealed class PeerUpgradedException() : IOException("The peer now supports kmux/1.");
