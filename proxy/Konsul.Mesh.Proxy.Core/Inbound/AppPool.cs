using System.Net;
using System.Net.Sockets;
using Konsul.Mesh.Http.Http1;
using Konsul.Mesh.Http.Http2;
using Konsul.Mesh.Model.Catalog;
using Konsul.Mesh.Model.Snapshots;
using Konsul.Mesh.Net;
using Konsul.Mesh.Proxy.Core.Clusters.Dialing;
using Konsul.Mesh.Proxy.Core.Configuration;
using Konsul.Mesh.Proxy.Core.Forwarding.Pipeline;
using Konsul.Mesh.Proxy.Core.Networking;
using Konsul.Mesh.Transport.Sockets;
using Microsoft.Extensions.Logging;

namespace Konsul.Mesh.Proxy.Core.Inbound;

/// <summary>Connections to the local app: HTTP/1.1, or HTTP/2 without TLS where that is what the app speaks.</summary>
internal sealed class AppPool(ProxyEngineOptions options, SocketTransport sockets, TimeProvider time, ILogger log) : IDisposable
{
    /// <summary>Peers choose these ports, so their pools are bounded.</summary>
    private const int MaxUnlistedPorts = 64;
    private const int MaxConnectAttempts = 10;

    private readonly Lock _lock = new();
    private readonly AppSources _sources = new(log);
    private volatile InboundListener[] _listed = [];
    private volatile InboundListener? _inbound;
    private volatile Pair[] _pairs = [];
    private volatile string _lastError = "";
    private int _connected;

    /// <summary>Why the last connection attempt to a listed port failed; empty if it succeeded.</summary>
    public string LastError => _lastError;

    /// <summary>Whether its requests come from the inbound pipeline, so that a hosted app may trust the caller that they name.</summary>
    public bool IsForPeers { get; init; }

    /// <summary>For connections that are opened from now on.</summary>
    public TimeSpan ConnectTimeout { get; set; } = options.LocalConnectTimeout;

    public AppClient Http11(InboundListener inbound) => For(inbound).Http11;

    public AppClient Http2(InboundListener inbound) => For(inbound).Http2;

    /// <summary>Whether a request reaches the app over HTTP/2. Without a declared protocol, the app may be probed.</summary>
    public ValueTask<bool> UsesHttp2Async(InboundListener inbound, bool isGrpc, bool isFromHttp2, CancellationToken cancellation) =>
        isGrpc || inbound.Protocol is ServiceProtocol.Http2 or ServiceProtocol.Grpc ? new(true)
        : options.HostedApp is not null ? new(isFromHttp2)
        : inbound.Protocol == ServiceProtocol.Auto && isFromHttp2 ? For(inbound).Http2Probe.IsSupportedAsync(cancellation)
        : new(false);

    /// <summary>
    /// A burst of connections overflows the app's accept queue, and the kernel then drops the excess for a second. An app that has accepted
    /// other connections in the meantime is busy and not hung, so it gets another timeout.
    /// </summary>
    /// <param name="isHttp">Whether it will carry requests. Other protocols keep the system's address, which databases trust.</param>
    /// <exception cref="DialException">The connection was refused or timed out.</exception>
    public async ValueTask<SocketStream> ConnectAsync(string address, int port, bool isHttp, CancellationToken cancellation)
    {
        if (options.HostedApp is { } hosted)
        {
            // Raw bytes could name any caller.
            return ConnectInMemory(hosted, port, isHttp2: false, isFromPeers: false);
        }

        EndPoint target = address.StartsWith('/') ? new UnixDomainSocketEndPoint(address)
            : IPAddress.TryParse(address, out var ip) ? new IPEndPoint(ip, port) : new DnsEndPoint(address, port);
        for (var attempt = 1; ; attempt++)
        {
            var connectedBefore = Volatile.Read(ref _connected);
            using var deadline = new Deadline(ConnectTimeout, options.TransportTime, cancellation);
            try
            {
                var app = await ConnectEitherFamilyAsync(target, isHttp, deadline.Token);
                Interlocked.Increment(ref _connected);
                SocketTuning.Apply(app);
                Report(port, "");
                return app;
            }
            catch (Exception e) when (e is SocketException or OperationCanceledException)
            {
                cancellation.ThrowIfCancellationRequested();
                var isBusy = deadline.HasExpired && Volatile.Read(ref _connected) != connectedBefore;
                if (!isBusy || attempt == MaxConnectAttempts)
                {
                    var reason = $"Cannot connect to the app at {target}: {(deadline.HasExpired ? "timeout" : e.Message)}";
                    Report(port, reason);
                    throw new DialException(reason, e);
                }
            }
        }
    }

    /// <summary>Retires the pools of all other ports. Their requests finish, and their idle connections close.</summary>
    /// <remarks>If <paramref name="inbound"/> accepts any port, the newest of the other pools stay too.</remarks>
    public void Keep(IEnumerable<InboundListener> ports, InboundListener? inbound = null)
    {
        lock (_lock)
        {
            (_listed, _inbound) = ([.. ports], inbound);
            RetireUnlisted(keep: inbound is { AcceptsAnyPort: true } ? MaxUnlistedPorts : 0);
        }
    }

    public void Dispose() => Array.ForEach(_pairs, pair => pair.Dispose());

    private async ValueTask<Stream> ConnectForRequestsAsync(string address, int port, bool isHttp2, CancellationToken cancellation) =>
        options.HostedApp is { } hosted
            ? ConnectInMemory(hosted, port, isHttp2, IsForPeers)
            : LoopAffinity.Stay(await ConnectAsync(address, port, isHttp: true, cancellation));

    private MemorySocket ConnectInMemory(IHostedApp hosted, int port, bool isHttp2, bool isFromPeers)
    {
        const string NotServing = "Cannot connect to the app: its HTTP server is not running";
        var (own, appEnd) = MemorySocket.CreatePair(
            new IPEndPoint(hosted.CallerAddress, 0), new IPEndPoint(IPAddress.Loopback, port), options.Buffers);
        var isAccepted = hosted.TryAccept(appEnd, isHttp2, isFromPeers);
        Report(port, isAccepted ? "" : NotServing);
        return isAccepted ? own : throw new DialException(NotServing, new SocketException((int)SocketError.ConnectionRefused));
    }

    private async ValueTask<SocketStream> ConnectEitherFamilyAsync(EndPoint target, bool isHttp, CancellationToken cancellation)
    {
        try
        {
            return await DialAsync(target, isHttp, cancellation);
        }
        catch (SocketException e) when (e.SocketErrorCode == SocketError.ConnectionRefused && target is IPEndPoint refused
            && IPAddress.TryParse(_inbound?.SecondaryAddress, out var secondary) && secondary.AddressFamily != refused.AddressFamily)
        {
            return await DialAsync(new IPEndPoint(secondary, refused.Port), isHttp, cancellation);
        }
    }

    private ValueTask<SocketStream> DialAsync(EndPoint target, bool isHttp, CancellationToken cancellation)
    {
        var given = options.AppSource;
        return target switch
        {
            _ when IPAddress.Any.Equals(given) => sockets.ConnectAsync(target, cancellation),
            IPEndPoint app when app.AddressFamily == given?.AddressFamily => sockets.ConnectFromAsync(given, app, cancellation),
            IPEndPoint app when isHttp => DialForRequestsAsync(app, cancellation),
            DnsEndPoint name when isHttp => DialForRequestsAsync(name, cancellation),
            _ => sockets.ConnectAsync(target, cancellation),
        };
    }

    /// <summary>An app at "localhost" is tried over IPv4 first, which has a spare loopback address.</summary>
    private async ValueTask<SocketStream> DialForRequestsAsync(DnsEndPoint name, CancellationToken cancellation)
    {
        var resolved = await HappyEyeballs.ResolveAsync(name.Host, name.Port, cancellation);
        IPEndPoint[] ordered = [.. resolved.OrderBy(app => app.Address.Equals(IPAddress.IPv6Loopback))];
        return await HappyEyeballs.RaceAsync(
            ordered, (app, lost) => DialAsync(app, isHttp: true, lost).AsTask(), options.TransportTime, cancellation);
    }

    private async ValueTask<SocketStream> DialForRequestsAsync(IPEndPoint app, CancellationToken cancellation)
    {
        try
        {
            return await DialFromChosenSourceAsync();
        }
        catch (SocketException e) when (e.SocketErrorCode == SocketError.AddressNotAvailable)
        {
            _sources.Forget(app.Address);
            return await DialFromChosenSourceAsync();
        }

        ValueTask<SocketStream> DialFromChosenSourceAsync() => _sources.For(app.Address) is { } source
            ? sockets.ConnectFromAsync(source, app, cancellation)
            : sockets.ConnectAsync(app, cancellation);
    }

    /// <summary>A closed port that no Service lists says nothing about the app's health.</summary>
    private void Report(int port, string error)
    {
        if (_inbound is not { IsPod: true } || Array.Exists(_listed, app => app.LocalPort == port))
        {
            _lastError = error;
        }
    }

    private void RetireUnlisted(int keep)
    {
        var unused = _pairs.Where(pair => !_listed.Any(pair.Serves)).SkipLast(keep).ToList();
        _pairs = [.. _pairs.Except(unused)];
        unused.ForEach(pair => pair.Retire());
    }

    private Pair For(InboundListener inbound) => Find(inbound) ?? Add(inbound);

    private Pair? Find(InboundListener inbound)
    {
        foreach (var pair in _pairs)
        {
            if (pair.Serves(inbound))
            {
                return pair;
            }
        }

        return null;
    }

    private Pair Add(InboundListener inbound)
    {
        lock (_lock)
        {
            if (Find(inbound) is not { } pair)
            {
                pair = new Pair(inbound.LocalAddress, inbound.LocalPort, this, options, time);
                _pairs = [.. _pairs, pair];
                RetireUnlisted(keep: MaxUnlistedPorts);
            }

            return pair;
        }
    }

    private sealed class Pair : IDisposable
    {
        public Pair(string address, int port, AppPool pool, ProxyEngineOptions options, TimeProvider time)
        {
            (Address, Port) = (address, port);
            Http1Pool = new Http1ConnectionPool(options.ToPoolOptions(), DialHttp1Async, time);
            Http11 = new AppClient(Http1Pool);
            var idle = options.LocalIdleTimeout;
            Http2Pool = new Http2ConnectionPool(options.ToPoolOptions(), options.EventLoops, DialHttp2Async, time) { IdleTimeout = idle };
            Http2 = new AppClient(Http2Pool);
            Http2Probe = new Http2Probe(Http2Pool, time);

            ValueTask<Stream> DialHttp1Async(CancellationToken cancellation) =>
                pool.ConnectForRequestsAsync(address, port, isHttp2: false, cancellation);

            ValueTask<Stream> DialHttp2Async(CancellationToken cancellation) =>
                pool.ConnectForRequestsAsync(address, port, isHttp2: true, cancellation);
        }

        public string Address { get; }

        public int Port { get; }

        public Http1ConnectionPool Http1Pool { get; }

        public Http2ConnectionPool Http2Pool { get; }

        public AppClient Http11 { get; }

        public AppClient Http2 { get; }

        public Http2Probe Http2Probe { get; }

        public bool Serves(InboundListener inbound) => Port == inbound.LocalPort && Address == inbound.LocalAddress;

        public void Retire() => Http1Pool.Retire();

        public void Dispose()
        {
            Http11.Dispose();
            Http2.Dispose();
        }
    }
}
