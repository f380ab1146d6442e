using System.Net;
using System.Net.Sockets;
using Konsul.Mesh.Hosting.Lifecycle;
using Konsul.Mesh.Hosting.Options;
using Konsul.Mesh.Model.Snapshots;
using Konsul.Mesh.Proxy.Core;
using Microsoft.Extensions.Logging;

namespace Konsul.Mesh.Proxy.Sidecar;

/// <summary>Choosing and binding the inbound port.</summary>
internal sealed partial class SidecarHost
{
    /// <summary>
    /// The server allots a port that is free in its catalog, but another local program may hold it. In that case this registers any free
    /// port, and a later snapshot carries the new listener.
    /// </summary>
    private void AvoidTakenPort(InboundListener? inbound, ProxyEngine engine)
    {
        if (inbound is null || _options.InboundAddress is not null || engine.Handover.InheritedInbound is not null
            || engine.Current.Inbound is not null || _state.Registration is not { } registration)
        {
            return;
        }

        var wish = new HostPort(inbound.Address, inbound.Port);
        if (!wish.IsListenable || LocalListeners.BindError(wish) is not { } reason)
        {
            return;
        }

        try
        {
            var port = engine.ReserveInbound((wish with { Port = 0 }).ToEndPoint()).Port;
            _log.LogWarning(
                "Cannot bind the assigned port {Allotted} ({Reason}); registering port {Port} instead.", inbound.Port, reason, port);
            registration.MoveTo(port);
        }
        catch (SocketException e)
        {
            _log.LogError("Cannot bind an inbound port on {Address}: {Reason}", inbound.Address, e.Message);
        }
    }

    private IPEndPoint? ReserveInbound(ProxyEngine engine)
    {
        try
        {
            return _options.InboundAddress is { } wish ? engine.ReserveInbound(wish.ToEndPoint()) : null;
        }
        catch (SocketException e)
        {
            throw new StartupException(ExitCode.Unavailable, $"cannot listen on --inbound-addr {_options.InboundAddress}: {e.Message}", e);
        }
    }
}
