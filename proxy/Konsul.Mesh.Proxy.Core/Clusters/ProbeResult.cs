namespace Konsul.Mesh.Proxy.Core.Clusters;

internal enum ProbeResult
{
    Healthy,
    Unhealthy,

    /// <summary>A rate limit has rejected the probe, which says nothing about the instance's health.</summary>
    Limited,
}
