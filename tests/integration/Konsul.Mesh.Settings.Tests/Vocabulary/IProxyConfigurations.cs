using Konsul.Mesh.Model.Snapshots;

namespace Konsul.Mesh.Settings.Tests.Vocabulary;

/// <summary>What the proxies on the way from web to api were sent, for a row whose effect traffic cannot show.</summary>
internal interface IProxyConfigurations
{
    /// <summary>The proxy of web.</summary>
    ProxySnapshot Caller { get; }

    /// <summary>The proxy that enforces the intentions of api.</summary>
    ProxySnapshot Destination { get; }

    /// <summary>The cluster of api at the caller.</summary>
    Cluster Upstream { get; }

    /// <summary>The cluster of api at the proxy that picks its instance: the caller, or a terminating gateway.</summary>
    Cluster Balanced { get; }
}
