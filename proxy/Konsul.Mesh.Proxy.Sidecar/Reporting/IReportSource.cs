using Konsul.Mesh.Wire.V1;

namespace Konsul.Mesh.Proxy.Sidecar.Reporting;

/// <summary>What a proxy reports.</summary>
internal interface IReportSource
{
    ProxyStatus Status(string version, DateTimeOffset now);

    /// <summary>The traffic since the last call.</summary>
    TrafficInterval Collect();
}
