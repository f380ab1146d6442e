namespace Konsul.Mesh.Proxy.Core.Clusters.Dialing;

/// <summary>A peer that spoke HTTP/2 until now speaks kmux/1: nothing was sent, and it is to be asked so.</summary>
internal sealed class PeerUpgradedException() : IOException("The peer speaks kmux/1 by now.");
