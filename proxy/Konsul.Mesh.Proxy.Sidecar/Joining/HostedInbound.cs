using Konsul.Mesh.Model.Catalog;
using Konsul.Mesh.Model.Snapshots;

namespace Konsul.Mesh.Proxy.Sidecar.Joining;

/// <summary>
/// Fits the inbound listener to an app in the same process, which is an HTTP server and nothing else. Every connection is served as
/// requests, whatever protocol the service declares, so each request meets the intentions and carries its caller's identity.
/// </summary>
internal sealed class HostedInbound
{
    private InboundListener? _received;
    private InboundListener? _adapted;
    private volatile bool _isPermissive;

    public IEnumerable<SettingError> Errors => _isPermissive
        ? [new SettingError(SettingError.Port, "MutualTLSMode permissive", "An app with the library accepts no plaintext from the mesh.")]
        : [];

    /// <summary>Reuses the result for equal input, because the engine compares a listener's arrays by reference.</summary>
    public ProxySnapshot Adapt(ProxySnapshot snapshot)
    {
        if (snapshot.Inbound is not { } inbound)
        {
            return snapshot;
        }

        if (inbound != _received)
        {
            _received = inbound;
            _isPermissive = inbound.IsPermissive;
            _adapted = inbound with
            {
                Protocol = AsHttp(inbound.Protocol),
                Ports = [.. inbound.Ports.Select(port => port with { Protocol = AsHttp(port.Protocol) })],
                AcceptsAnyPort = false,
                IsPermissive = false,
            };
        }

        return snapshot with { Inbound = _adapted };
    }

    private static ServiceProtocol AsHttp(ServiceProtocol declared) =>
        declared is ServiceProtocol.Auto or ServiceProtocol.Tcp ? ServiceProtocol.Http : declared;
}
