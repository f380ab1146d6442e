using Konsul.Mesh.Proxy.Core.Clusters;

namespace Konsul.Mesh.Proxy.Core.Forwarding.Yarp;

/// <summary>The URIs of upstream requests. The pools get the exact request target separately, so that it is not encoded again.</summary>
internal static class RequestTarget
{
    /// <summary>Prefix of the URIs of requests to the app. The pool decides where they go, so the host is a placeholder.</summary>
    public const string AppPrefix = "http://app";

    private static readonly Uri App = new(AppPrefix);
    private static readonly Uri Peer = new(PeerLink.PeerPrefix);

    public static Uri OriginOf(string prefix) => prefix == AppPrefix ? App : Peer;
}
