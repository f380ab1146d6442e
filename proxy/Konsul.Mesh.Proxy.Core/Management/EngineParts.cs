using Konsul.Mesh.Model.Identity;
using Konsul.Mesh.Proxy.Core.AccessLogs;
using Konsul.Mesh.Proxy.Core.ClientState;
using Konsul.Mesh.Proxy.Core.Configuration;
using Konsul.Mesh.Proxy.Core.Forwarding.Tcp;
using Konsul.Mesh.Proxy.Core.Gateways;
using Konsul.Mesh.Proxy.Core.Identity;
using Konsul.Mesh.Proxy.Core.Inbound;
using Konsul.Mesh.Proxy.Core.Jwt;
using Konsul.Mesh.Proxy.Core.Listeners;
using Konsul.Mesh.Proxy.Core.Outbound;
using Konsul.Mesh.Proxy.Core.Outbound.Egress;
using Konsul.Mesh.Proxy.Core.RateLimiting;
using Konsul.Mesh.Proxy.Core.Resilience.Queueing;
using Konsul.Mesh.Proxy.Core.Tracing;
using Konsul.Mesh.Transport.Loops;
using Konsul.Mesh.Transport.Sockets;
using Microsoft.Extensions.Logging;

namespace Konsul.Mesh.Proxy.Core.Management;

/// <summary>The features of one engine, each created after those that it needs. The engine sweeps and disposes them.</summary>
internal sealed class EngineParts
{
    public EngineParts(EngineContext context, IIdentitySource identity, ILoggerFactory loggers)
    {
        var (options, metrics, time, _, log) = context;
        Context = context;
        Memory = new MemoryModule(context);
        Identity = new IdentityState(identity);
        var room = StateRoom.Of(options.Buffers);
        metrics.Registry.SeriesRoom = room.Series;
        Tokens = new TokenProviders(time, metrics.Tokens, log, room);
        RateLimits = new RateLimitModule(context);
        Concurrency = new ConcurrencyLimiter(options.ConcurrencyLimit, metrics.Concurrency, time);
        Reporting = new ReportingModule(context, Identity);
        Gateway = new GatewayModule(context, RateLimits.Redis);
        if (options.Tracing is { } tracing)
        {
            var startExporter = options.StartSpanExporter ?? throw new ArgumentException("Tracing needs an exporter.", nameof(context));
            Tracer = new Tracer(tracing, startExporter, metrics.Traces, time, loggers.CreateLogger<Tracer>());
        }


        var loops = new EventLoopOptions { Count = options.EventLoops, ArePinned = options.PinEventLoops, Time = time };
        Sockets = SocketTransport.Create(options.EventLoops > 0 ? loops : null, options.Buffers, log);
        Clusters = new ClusterModule(context, Model, Identity, Sockets, Gateway.Files);
        Peering = new PeeringGuard(Clusters.Dialer, Identity);
        Egress = new EgressModule(context, Clusters.DestinationHosts, Clusters.Plaintext, Reporting.Reporter);
        Authorization = new AuthorizationModule(context, Identity, Sockets, host => Model.Current.Route(host), Relays);
    }

    public EngineContext Context { get; }

    public PublishedModel Model { get; } = new();

    /// <summary>The open TCP connections that did not arrive over mTLS.</summary>
    public OpenTcpConnections Relays { get; } = new();

    public MemoryModule Memory { get; }

    /// <summary>The proxy's certificate, and the roots that it trusts.</summary>
    public IdentityState Identity { get; }

    /// <summary>The JWT providers.</summary>
    public TokenProviders Tokens { get; }

    public RateLimitModule RateLimits { get; }

    /// <summary>The limit on the requests that the app works on at once.</summary>
    public ConcurrencyLimiter Concurrency { get; }

    public ReportingModule Reporting { get; }

    public GatewayModule Gateway { get; }

    /// <summary>Null while tracing is off.</summary>
    public Tracer? Tracer { get; }

    public SocketTransport Sockets { get; }

    public ClusterModule Clusters { get; }

    public PeeringGuard Peering { get; }

    public EgressModule Egress { get; }

    public AuthorizationModule Authorization { get; }
}
