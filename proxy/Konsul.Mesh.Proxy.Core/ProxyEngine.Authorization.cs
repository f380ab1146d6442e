using Konsul.Mesh.Model.ConfigEntries;
using Konsul.Mesh.Model.Snapshots;
using Konsul.Mesh.Proxy.Core.ExternalAuthorization;
using Konsul.Mesh.Proxy.Core.Forwarding.Pipeline;
using Konsul.Mesh.Proxy.Core.Inbound;
using Konsul.Mesh.Proxy.Core.Outbound;

namespace Konsul.Mesh.Proxy.Core;

/// <summary>Wires external authorization.</summary>
public sealed partial class ProxyEngine
{
    private readonly ExternalAuthorizer _externalAuthorizer;
    private readonly AppPool _localAuthorizers;

    private ExternalAuthorizer CreateExternalAuthorizer() => new(
        new CheckSender(host => _model.Route(host), LocalAuthorizer, new RetryingSender(_identity, _time), _time),
        new BodyBuffers(_options.Buffers, _time), _identity, _metrics.Authorization, _time, _log);

    private AppClient LocalAuthorizer(ExternalCheck check)
    {
        var port = new InboundListener { Address = "", Port = 0, LocalAddress = check.Uri!.IdnHost, LocalPort = check.Uri.Port };
        return check.IsGrpc ? _localAuthorizers.Http2(port) : _localAuthorizers.Http11(port);
    }
}
