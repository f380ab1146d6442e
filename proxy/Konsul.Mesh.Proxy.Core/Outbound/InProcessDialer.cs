using System.Collections.Concurrent;
using System.Net;
using System.Net.Sockets;
using Konsul.Mesh.Model.Catalog;
using Konsul.Mesh.Model.Chains;
using Konsul.Mesh.Model.Egress;
using Konsul.Mesh.Model.Snapshots;
using Konsul.Mesh.Net;
using Konsul.Mesh.Proxy.Core.Clusters;
using Konsul.Mesh.Proxy.Core.Listeners;
using Konsul.Mesh.Proxy.Core.Listeners.Capture;
using Konsul.Mesh.Proxy.Core.Outbound.Egress;
using Konsul.Mesh.Proxy.Core.Requests;
using Konsul.Mesh.Proxy.Core.Routing;
using Konsul.Mesh.Telemetry.Families;

namespace Konsul.Mesh.Proxy.Core.Outbound;

/// <summary>
/// Lets the app in this process connect to the outbound path in memory. It does for the app's HTTP client what traffic capture does for a
/// pod: a connection that is meant for the mesh comes here, and the app dials any other itself. Thread-safe. Hosts must be normalized.
/// </summary>
public sealed class InProcessDialer
{
    /// <summary>Marks a request as the app's own retry. It is removed, and counts only on in-memory connections.</summary>
    public const string RepeatHeader = "x-konsul-repeat";

    private const int HttpPort = 80;
    private const int HttpsPort = 443;
    private const int MaxCalledHosts = 4096;

    /// <summary>Stands in for the address of a Destination's host, which only the gateway needs to resolve. It is never routable.</summary>
    private static readonly IPAddress Unresolved = IPAddress.Parse("255.255.255.254");

    private readonly ListenerState _listener;
    private readonly OutboundHandler _handler;
    private readonly Func<string, RoutedCluster?> _byHost;
    private readonly PassthroughTraffic _passthrough;

    /// <summary>
    /// The hosts of the services that the app has called. They never go to DNS, even if a server stops listing them. A pod keeps none,
    /// because a Kubernetes Service that leaves the mesh is still reached by its name.
    /// </summary>
    private readonly ConcurrentDictionary<string, ServiceProtocol> _called = new(StringComparer.Ordinal);

    internal InProcessDialer(
        ListenerState listener, OutboundHandler handler, Func<string, RoutedCluster?> byHost, PassthroughTraffic passthrough)
    {
        _listener = listener;
        _handler = handler;
        _byHost = byHost;
        _passthrough = passthrough;
    }

    public bool IsPod => _listener.Model.Capture is { IsPod: true };

    /// <summary>Whether the mesh forbids connections to hosts that it does not know.</summary>
    public bool DeniesPassthrough => _listener.Model.Capture is { MeshOnly: true };

    /// <returns>The protocol of the service with this host; null if there is none, or it is not loaded yet.</returns>
    public ServiceProtocol? ProtocolOf(string host) =>
        _byHost(host)?.Model.Config.Protocol ?? (_called.TryGetValue(host, out var protocol) ? protocol : null);

    /// <summary>Loads the service with this host from the directory, if there is one. It usually completes synchronously.</summary>
    /// <returns>False if the service is invalid. The host must then not be dialed directly.</returns>
    public ValueTask<bool> LoadAsync(string host) => _listener.Model.Capture?.Loader?.LoadAsync(host) ?? new(true);

    /// <summary>Whether connecting to this host would give a connection or an error, and not leave it to the app.</summary>
    /// <param name="isHttp">Whether the app sends plain HTTP, rather than its own TLS.</param>
    public async ValueTask<bool> ServesAsync(string host, int port, bool isHttp) =>
        !await LoadAsync(host) || FindService(host, port, isHttp) is not null
        || (!ExternalHost.IsAddress(host) && _listener.Model.Capture?.FindDestination(host, port) is not null);

    /// <summary>The same for an address.</summary>
    public async ValueTask<bool> ServesAsync(IPEndPoint address)
    {
        ArgumentNullException.ThrowIfNull(address);
        return !IPAddress.IsLoopback(address.Address) && (!await LoadAsync(address.Address) || IsCaptured(address, out _));
    }

    /// <summary>Whether the address is that of a service, an instance or a Destination, as opposed to merely forbidden.</summary>
    public async ValueTask<bool> HasAddressAsync(IPEndPoint address)
    {
        ArgumentNullException.ThrowIfNull(address);
        return !await LoadAsync(address.Address) || IsListed(address, out _);
    }

    /// <summary>Whether the host, or else the address, is that of a service whose calls have no instance to go to.</summary>
    public async ValueTask<bool> LacksInstanceAsync(string host, IPEndPoint? address)
    {
        await (address is null ? LoadAsync(host) : LoadAsync(address.Address));
        var service = address is null ? _byHost(host) : _listener.Model.Capture?.FindForConnection(address);
        if (service is null)
        {
            return _called.ContainsKey(host);
        }

        // A route that responds by itself has no target.
        List<ClusterState> targets = [.. service.Routes?.Targets ?? [service]];
        return targets.Count > 0 && !targets.Exists(HasInstance);
    }

    /// <summary>Connects to the service or the Destination that has this host.</summary>
    /// <param name="isHttp">Whether the app sends plain HTTP, rather than its own TLS.</param>
    /// <returns>Null if there is none.</returns>
    /// <exception cref="IOException">The host belongs to the mesh, but cannot be served.</exception>
    public async ValueTask<InProcessConnection?> ConnectAsync(string host, int port, bool isHttp)
    {
        if (!await LoadAsync(host))
        {
            throw new IOException($"The mesh's configuration for {host} is invalid.");
        }

        var capture = _listener.Model.Capture;
        if (FindService(host, port, isHttp) is { } protocol)
        {
            if (!IsPod && _called.Count < MaxCalledHosts)
            {
                _called[host] = protocol;
            }

            // Another port, or a service whose protocol is tcp, means that the app behind it speaks TLS itself.
            var standsInForTls = !isHttp && port == HttpsPort && protocol != ServiceProtocol.Tcp;
            var target = new InProcessTarget(host, Address: null, isHttp || standsInForTls) { StandsInForTls = standsInForTls };
            return Open(target, protocol);
        }

        return !ExternalHost.IsAddress(host) && capture?.FindDestination(host, port) is { } route
            ? Open(
                new InProcessTarget(Host: null, new IPEndPoint(Unresolved, port), isHttp),
                capture.ClusterOf(route)?.Model.Config.Protocol)
            : null;
    }

    /// <summary>Connects to the service, the instance or the Destination that has this address, such as a Kubernetes cluster IP.</summary>
    /// <param name="isHttp">Whether the app sends plain HTTP, rather than its own TLS.</param>
    /// <returns>Null if the app may dial the address itself. If the mesh forbids that, the connection is reported and reset.</returns>
    /// <exception cref="IOException">The address belongs to the mesh, but cannot be served.</exception>
    public async ValueTask<InProcessConnection?> ConnectAsync(IPEndPoint address, bool isHttp)
    {
        ArgumentNullException.ThrowIfNull(address);
        if (IPAddress.IsLoopback(address.Address))
        {
            return null;
        }

        if (!await LoadAsync(address.Address))
        {
            throw new IOException($"The mesh's configuration for {address.Address} is invalid.");
        }

        return IsCaptured(address, out var protocol) ? Open(new InProcessTarget(Host: null, address, isHttp), protocol) : null;
    }

    /// <summary>Reports a call that the app has made outside the mesh, as a sidecar reports a connection that passes through.</summary>
    public void ReportCall(IPEndPoint address, string host, long bytesFromApp, long bytesToApp) =>
        _passthrough.Calls.Record(_listener, Unmapped(address), ExternalHost.Normalize(host), bytesFromApp, bytesToApp);

    /// <summary>The same for one that could not connect.</summary>
    public void ReportFailure(IPEndPoint address, string host) =>
        _passthrough.Begin(_listener, client: null, Unmapped(address), ExternalHost.Normalize(host), ResponseFlag.UF).End();

    /// <summary>The same for one that the egress rules forbid.</summary>
    /// <param name="address">Null if it is unknown.</param>
    public void ReportDenial(IPEndPoint? address, string host)
    {
        var destination = address is null ? new IPEndPoint(Unresolved, 0) : Unmapped(address);
        _passthrough.Begin(_listener, client: null, destination, ExternalHost.Normalize(host), ResponseFlag.INT).End();
    }

    internal void Publish(ProxySnapshot snapshot, CaptureModel? capture) =>
        _listener.Model = new ListenerModel("in-process", snapshot.Service, ServiceProtocol.Auto, null, null)
        {
            Normalizer = PathNormalizer.Of(snapshot.Inbound?.Normalization),
            Capture = capture,
        };

    internal void Stop() => _listener.Stop();

    private static IPEndPoint Unmapped(IPEndPoint address) => (IPEndPoint)DualStack.Unmap(address)!;

    /// <summary>A ready instance counts even if its calls have failed, because only a call can show that it is back.</summary>
    private static bool HasInstance(ClusterState cluster) => cluster.HasUsableEndpoint || cluster.Held is not null
        || cluster.Failover.Prepend(cluster).Any(target => target.Model.Endpoints.Length > target.Model.Silent.Length);

    private ValueTask<bool> LoadAsync(IPAddress address) => _listener.Model.Capture?.Loader?.LoadAsync(address) ?? new(true);

    private ServiceProtocol? FindService(string host, int port, bool isHttp) =>
        IsPod && IsOtherPort(host, port, isHttp) ? null : ProtocolOf(host);

    /// <summary>Whether the address is that of a service or a Destination, or is forbidden.</summary>
    private bool IsCaptured(IPEndPoint address, out ServiceProtocol? protocol) => IsListed(address, out protocol) || DeniesPassthrough;

    private bool IsListed(IPEndPoint address, out ServiceProtocol? protocol)
    {
        protocol = null;
        if (_listener.Model.Capture is not { } capture)
        {
            return false;
        }

        var route = capture.FindDestination(ExternalHost.Of(address.Address), address.Port);
        var service = capture.FindForConnection(address) ?? (route is null ? null : capture.ClusterOf(route));
        protocol = service?.Model.Config.Protocol;
        return service is not null || route is not null;
    }

    /// <summary>Each port of a Kubernetes Service is a service of its own, which only its cluster IP and port identify.</summary>
    /// <remarks><c>https://NAME</c> means the same as <c>http://NAME</c>.</remarks>
    private bool IsOtherPort(string host, int port, bool isHttp) =>
        !host.Contains('.', StringComparison.Ordinal) && _byHost(host)?.Model.Config.ManualPorts is [_, ..] ports
        && !ports.Any(own => own.Port == port || (own.Port == HttpPort && port == HttpsPort && !isHttp));

    private InProcessConnection Open(InProcessTarget target, ServiceProtocol? protocol)
    {
        var stream = _listener.TryAcceptInMemory(_handler, target) ?? throw new IOException(
            "The mesh has stopped, or is at its limit of connections.", new SocketException((int)SocketError.ConnectionRefused));
        return new InProcessConnection(stream, ReadsRequests: target.IsHttp && protocol != ServiceProtocol.Tcp, target.StandsInForTls);
    }
}
