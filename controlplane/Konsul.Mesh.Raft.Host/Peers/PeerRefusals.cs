namespace Konsul.Mesh.Raft.Host.Peers;

/// <summary>Messages for refusal codes. Only the code is sent, so an unauthenticated peer learns no details.</summary>
internal static class PeerRefusals
{
    public static string Text(PeerRefusal refusal) => refusal switch
    {
        PeerRefusal.WrongCluster => "the cluster IDs differ.",
        PeerRefusal.DuplicateNodeId => "both servers have the same node ID.",
        PeerRefusal.Self => "the address points to this server itself.",
        PeerRefusal.TokenMismatch => "the join tokens differ.",
        PeerRefusal.TokenRequired => "both servers need a join token, unless they connect over loopback and ACLs are off.",
        PeerRefusal.UnknownVersion => "no common protocol version.",
        PeerRefusal.NodeRemoved => "the node was removed from the cluster.",
        PeerRefusal.CertificateRejected => "the certificate is not valid in this mesh.",
        PeerRefusal.NodeIdMismatch => "the certificate names another node.",
        PeerRefusal.UnexpectedNode => "a different node is listening at this address.",
        PeerRefusal.TooManyPeers => "the server limit has been reached.",
        PeerRefusal.UnknownClass => "unknown stream type.",
        PeerRefusal.NotAdmitted => "the node is not admitted.",
        _ => $"unknown rejection code {(byte)refusal}.",
    };
}
