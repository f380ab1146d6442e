using System.Net;
using Yarp.ReverseProxy.Forwarder;

namespace Konsul.Mesh.Proxy.Core.Forwarding.Yarp;

/// <summary>What the forwarder is told, by the version to speak.</summary>
internal sealed class ForwarderConfigs(TimeSpan idleTimeout)
{
    public ForwarderRequestConfig Http2 { get; } = Of(HttpVersion.Version20, idleTimeout);

    public ForwarderRequestConfig Http11 { get; } = Of(HttpVersion.Version11, idleTimeout);

    /// <param name="isHttp1">For requests that leave HTTP, which only HTTP/1.1 lets them, and who speaks nothing else.</param>
    /// <param name="idleTimeout">Zero for the proxy's own.</param>
    public ForwarderRequestConfig For(bool isHttp1, TimeSpan idleTimeout)
    {
        var config = isHttp1 ? Http11 : Http2;
        return idleTimeout > TimeSpan.Zero ? config with { ActivityTimeout = idleTimeout } : config;
    }

    private static ForwarderRequestConfig Of(Version version, TimeSpan idleTimeout) =>
        new() { Version = version, VersionPolicy = HttpVersionPolicy.RequestVersionExact, ActivityTimeout = idleTimeout };
}
