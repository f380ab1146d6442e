using System.Net;
using System.Net.Sockets;
using Konsul.Mesh.Model.Catalog;
using Konsul.Mesh.Model.Chains;
using Konsul.Mesh.Model.Egress;
using Konsul.Mesh.Model.Snapshots;
using Konsul.Mesh.Proxy.Core.Listeners;
using Konsul.Mesh.Proxy.Core.Listeners.Capture;
using Konsul.Mesh.Proxy.Core.Requests;
using Konsul.Mesh.Proxy.Core.Routing;

namespace Konsul.Mesh.Proxy.Core.Outbound;

/// <summary>
/// Lets the app in this process connect to the outbound path in memory. It does for the app's HTTP client what traffic capture does for a
/// pod: a connection that is meant for the mesh comes here, and the app dials any other itself. Thread-safe. Hosts must be normalized.
/// </summary>
public sealed class InProcessDialer
{
    /// <summary>Marks a request as the app's own retry. It is removed, and counts only on in-memory connections.</summary>
    public const string RepeatHeader = "x-konsul-repeat";

    /// <summary>Stands in for the address of a Destination's host, which only the gateway needs to resolve. It is never routable.</summary>
    private static readonly IPAddress Unresolved = IPAddress.Parse("255.255.255.254");

    private readonly ListenerState _listener;
    private readonly OutboundHandler _handler;
    private readonly Func<string, RoutedCluster?> _byHost;

    internal InProcessDialer(ListenerState listener, OutboundHandler handler, Func<string, RoutedCluster?> byHost)
    {
        _listener = listener;
        _handler = handler;
        _byHost = byHost;
    }

    /// <returns>The protocol of the service with this host; null if there is none, or it is not loaded yet.</returns>
    public ServiceProtocol? ProtocolOf(string host) => _byHost(host)?.Model.Config.Protocol;

    /// <summary>Loads the service with this host from the directory, if there is one. It usually completes synchronously.</summary>
    /// <returns>False if the service is invalid. The host must then not be dialed directly.</returns>
    public ValueTask<bool> LoadAsync(string host) => _listener.Model.Capture?.Loader?.LoadAsync(host) ?? new(true);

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

        if (_byHost(host) is { } service)
        {
            return Open(new InProcessTarget(host, Address: null, isHttp), service);
        }

        var capture = _listener.Model.Capture;
        return !ExternalHost.IsAddress(host) && capture?.FindDestination(host, port) is { } route
            ? Open(new InProcessTarget(Host: null, new IPEndPoint(Unresolved, port), isHttp), capture.ClusterOf(route))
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

        if (_listener.Model.Capture?.Loader is { } loader && !await loader.LoadAsync(address.Address))
        {
            throw new IOException($"The mesh's configuration for {address.Address} is invalid.");
        }

        if (_listener.Model.Capture is not { } capture)
        {
            return null;
        }

        var route = capture.FindDestination(ExternalHost.Of(address.Address), address.Port);
        var service = capture.FindForConnection(address) ?? (route is null ? null : capture.ClusterOf(route));
        var passesThrough = service is null && route is null && !capture.MeshOnly;
        return passesThrough ? null : Open(new InProcessTarget(Host: null, address, isHttp), service);
    }

    internal void Publish(ProxySnapshot snapshot, CaptureModel? capture) =>
        _listener.Model = new ListenerModel("in-process", snapshot.Service, ServiceProtocol.Auto, null, null)
        {
            Normalizer = PathNormalizer.Of(snapshot.Inbound?.Normalization),
            Capture = capture,
        };

    internal void Stop() => _listener.Stop();

    private InProcessConnection Open(InProcessTarget target, RoutedCluster? service)
    {
        var stream = _listener.TryAcceptInMemory(_handler, target) ?? throw new IOException(
            "The mesh has stopped, or is at its limit of connections.", new SocketException((int)SocketError.ConnectionRefused));
        return new InProcessConnection(stream, ReadsRequests: target.IsHttp && service?.Model.Config.Protocol != ServiceProtocol.Tcp);
    }
}
