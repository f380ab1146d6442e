using System.Net;
using Konsul.Mesh.Model.Snapshots;
using Konsul.Mesh.Proxy.Control;
using Konsul.Mesh.Proxy.Sidecar.Options;
using Konsul.Mesh.Proxy.Sidecar.Registration;
using Konsul.Mesh.Proxy.Sidecar.Reporting;

namespace Konsul.Mesh.Proxy.Sidecar.Joining;

/// <summary>What carries a member's traffic: the proxy engine, or the app's own gRPC library.</summary>
internal interface IDataPlane
{
    /// <summary>The inbound listener's address, if it is bound already.</summary>
    IPEndPoint? Inbound { get; }

    IReportSource Reports { get; }

    /// <summary>Called once, before the first snapshot.</summary>
    void UseLoader(IServiceLoader loader);

    /// <returns>The reason for a NACK, or null.</returns>
    Task<string?> ApplyAsync(ProxySnapshot snapshot);

    IEnumerable<SettingError> FindSettingErrors();

    /// <returns>The health check of an app that serves its peers itself; null for an app behind a proxy.</returns>
    ProxylessProbe? CreateProbe(ServiceOptions service, HostAddress address);

    /// <summary>Makes new calls use new connections to peers, because the host's address has changed.</summary>
    void Reconnect();

    /// <summary>Waits for the traffic in flight, and aborts what is left at the limit or when it is forced to.</summary>
    Task DrainAsync(TimeSpan limit, CancellationToken forced);
}
