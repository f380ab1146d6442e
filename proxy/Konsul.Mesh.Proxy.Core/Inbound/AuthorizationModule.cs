using System.Net;
using Konsul.Mesh.Model.ConfigEntries;
using Konsul.Mesh.Model.Snapshots;
using Konsul.Mesh.Proxy.Core.Authorization;
using Konsul.Mesh.Proxy.Core.Configuration;
using Konsul.Mesh.Proxy.Core.ExternalAuthorization;
using Konsul.Mesh.Proxy.Core.Forwarding.Pipeline;
using Konsul.Mesh.Proxy.Core.Forwarding.Tcp;
using Konsul.Mesh.Proxy.Core.Identity;
using Konsul.Mesh.Proxy.Core.Outbound;
using Konsul.Mesh.Proxy.Core.Routing;
using Konsul.Mesh.Transport.Sockets;

namespace Konsul.Mesh.Proxy.Core.Inbound;

/// <summary>Decides who may call: by intentions, by the external authorizers that they name, and by the verdict on a version.</summary>
internal sealed class AuthorizationModule : IDisposable
{
    private readonly OpenTcpConnections _relays;
    private readonly CallShedder _shedder;

    /// <summary>Connections to the authorizers that listen on loopback.</summary>
    private readonly AppPool _localAuthorizers;

    /// <param name="route">Finds an authorizer that is a service of the mesh by its host.</param>
    /// <param name="relays">The plaintext connections, which no external authorizer sees.</param>
    public AuthorizationModule(
        EngineContext context, IdentityState identity, SocketTransport sockets, Func<string, RoutedCluster?> route,
        OpenTcpConnections relays)
    {
        var time = context.Time;
        _relays = relays;
        var ofAuthorizers = context.Options with { HostedApp = null, AppSource = IPAddress.Any };
        _localAuthorizers = new AppPool(ofAuthorizers, sockets, time, context.Log);
        Intentions = new ConnectionAuthorizer(identity, time);
        _shedder = new CallShedder(Intentions, relays, time);

        var sender = new CheckSender(route, LocalAuthorizerOf, new RetryingSender(identity, time), time);
        var bodies = new BodyBuffers(context.Options.Buffers, time);
        External = new ExternalAuthorizer(sender, bodies, identity, context.Metrics.Authorization, time, context.Log);
    }

    /// <summary>Applies the intentions, and knows every open connection from a peer.</summary>
    public ConnectionAuthorizer Intentions { get; }

    public ExternalAuthorizer External { get; }

    public void Publish(ProxySnapshot snapshot)
    {
        Intentions.Publish(snapshot.Intentions, snapshot.OutsideIntentions);
        External.IngressChecks = snapshot.Gateway?.Checks;

        var checks = snapshot.Gateway?.Checks ?? snapshot.Intentions.Checks;
        _relays.RefuseUnchecked(checks.Count > 0);
        _shedder.Publish(snapshot.Inbound is { ShedsCalls: true });
    }

    public void Sweep()
    {
        Intentions.Sweep();
        _shedder.Sweep();
    }

    public void Dispose() => _localAuthorizers.Dispose();

    private AppClient LocalAuthorizerOf(ExternalCheck check)
    {
        var port = new InboundListener { Address = "", Port = 0, LocalAddress = check.Uri!.IdnHost, LocalPort = check.Uri.Port };
        return check.IsGrpc ? _localAuthorizers.Http2(port) : _localAuthorizers.Http11(port);
    }
}
