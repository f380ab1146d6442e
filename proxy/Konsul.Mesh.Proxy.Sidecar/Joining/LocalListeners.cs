using System.Net;
using System.Net.Sockets;
using Konsul.Mesh.Hosting.Lifecycle;
using Konsul.Mesh.Hosting.Options;
using Konsul.Mesh.Model.Catalog;
using Konsul.Mesh.Model.Snapshots;
using Konsul.Mesh.Model.Text;
using Konsul.Mesh.Net;
using Microsoft.Extensions.Logging;

namespace Konsul.Mesh.Proxy.Sidecar.Joining;

/// <summary>
/// Adds the listeners that the proxy configures itself to every snapshot: the Host-routing outbound listener and the transparent proxy
/// listeners.
/// </summary>
internal sealed class LocalListeners
{
    public const string Name = "outbound";

    private readonly HostPort _address;
    private readonly bool _required;
    private readonly bool _isInherited;
    private readonly ILogger _log;
    private readonly bool _hasIpv6 = BindError(new HostPort("::1", 0)) is null;
    private OutboundListener? _listener;
    private ProxySnapshot _last = ProxySnapshot.Empty;
    private ProxySnapshot _lastWith = ProxySnapshot.Empty;

    /// <param name="address">Where to listen; null for no such listener.</param>
    /// <param name="required">Whether the address was configured explicitly.</param>
    /// <param name="isInherited">Whether the previous process passes the socket in a hot restart.</param>
    /// <exception cref="StartupException">The address is required and cannot be bound (69).</exception>
    public LocalListeners(HostPort? address, bool required, ILogger log, bool isInherited = false, OptionSpelling? spelling = null)
    {
        (_address, _required, _log, _isInherited) = (address ?? default, required, log, isInherited);
        if (address is null)
        {
            return;
        }

        var endPoint = _address.ToEndPoint();
        Wanted = Listener(Name, endPoint.Address, endPoint.Port);
        if (!isInherited && BindError(_address) is { } error)
        {
            if (required)
            {
                var option = (spelling ?? OptionSpelling.Flags)["outbound-addr"];
                throw new StartupException(ExitCode.Unavailable, $"cannot listen on {option} {address}: {error.Message}");
            }

            LogDisabled(error);
            return;
        }

        _listener = Wanted;
    }

    /// <summary>The listener that routes by Host, even if another program has its port; null if none is configured.</summary>
    public OutboundListener? Wanted { get; }

    /// <summary>Whether traffic is redirected to this proxy in transparent mode. An app in the same process connects in memory.</summary>
    public bool Captures { get; init; } = true;

    /// <summary>Reuses the array for equal input, to preserve reference equality. An upstream on the same port takes precedence.</summary>
    public ProxySnapshot AddTo(ProxySnapshot snapshot)
    {
        var capture = snapshot.Inbound?.Capture;
        if (_lastWith.Version == 0 || _last.Outbound != snapshot.Outbound || _last.Inbound?.Capture != capture)
        {
            var own = new List<OutboundListener>();
            Add(own, snapshot, _listener);
            if (capture is not null && Captures)
            {
                Add(own, snapshot, Listener("capture", IPAddress.Loopback, capture.Port));
                Add(own, snapshot, _hasIpv6 ? Listener("capture-ipv6", IPAddress.IPv6Loopback, capture.Port) : null);
            }

            _lastWith = snapshot with { Outbound = own.Count > 0 ? snapshot.Outbound.AddRange(own) : snapshot.Outbound };
        }

        _last = snapshot;
        return _lastWith = snapshot with { Outbound = _lastWith.Outbound };
    }

    /// <summary>
    /// After a rejected snapshot, drops the optional default listener if another program has taken its address. Returns true if the
    /// snapshot should be retried.
    /// </summary>
    public bool TryDropHostListener(ProxySnapshot inForce)
    {
        if (_listener is null || _required || _isInherited || inForce.Outbound.Any(l => l.Name == Name)
            || BindError(_address) is not { } error)
        {
            return false;
        }

        LogDisabled(error);
        _listener = null;

        // The cached result still contains the listener.
        _lastWith = ProxySnapshot.Empty;
        return true;
    }

    /// <summary>Returns why the address cannot be bound, or null.</summary>
    internal static SocketException? BindError(HostPort address)
    {
        try
        {
            var endPoint = address.ToEndPoint();
            using var probe = DualStack.CreateSocket(endPoint, SocketType.Stream);
            if (Platform.IsLinux)
            {
                // On Windows this option would let the probe bind a port that is in use.
                probe.SetSocketOption(SocketOptionLevel.Socket, SocketOptionName.ReuseAddress, true);
            }

            probe.Bind(endPoint);
            probe.Listen(1);
            return null;
        }
        catch (SocketException e)
        {
            return e;
        }
    }

    private static void Add(List<OutboundListener> own, ProxySnapshot snapshot, OutboundListener? listener)
    {
        if (listener is not null && !snapshot.Outbound.Concat(own).Any(l => l.Port == listener.Port && l.Port != 0 && IsSame(l.Address, listener.Address)))
        {
            own.Add(listener);
        }
    }

    /// <summary>Whether two listeners may conflict. Addresses of the same family are assumed to overlap.</summary>
    private static bool IsSame(string one, string other) => one.Contains(':', StringComparison.Ordinal) == other.Contains(':', StringComparison.Ordinal);

    private static OutboundListener Listener(string name, IPAddress address, int port) =>
        new() { Name = name, Address = address.ToString(), Port = port, Protocol = ServiceProtocol.Http, Cluster = "" };

    /// <summary>Only one of a host's sidecars can have the default port, so losing it to another is normal.</summary>
    private void LogDisabled(SocketException error)
    {
        var level = error.SocketErrorCode == SocketError.AddressAlreadyInUse ? LogLevel.Information : LogLevel.Warning;
        _log.Log(level, "Outbound listener disabled: cannot bind {Address}: {Reason}", _address, error.Message);
    }
}
