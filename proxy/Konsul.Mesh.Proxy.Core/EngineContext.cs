using Konsul.Mesh.Model;
using Konsul.Mesh.Proxy.Core.AccessLogs;
using Konsul.Mesh.Proxy.Core.Authorization;
using Konsul.Mesh.Proxy.Core.Authorization.Tokens;
using Konsul.Mesh.Proxy.Core.Connections;
using Konsul.Mesh.Proxy.Core.Gateway;
using Konsul.Mesh.Proxy.Core.Http;
using Konsul.Mesh.Proxy.Core.Identity;
using Konsul.Mesh.Proxy.Core.RateLimiting;
using Konsul.Mesh.Proxy.Core.Routing;
using Konsul.Mesh.Telemetry.Families;
using Konsul.Mesh.Telemetry.Metrics;
using Konsul.Mesh.Transport.Connections;
using Konsul.Mesh.Transport.Loops;
using Konsul.Mesh.Transport.Sockets;
using Microsoft.Extensions.Logging;

namespace Konsul.Mesh.Proxy.Core;

/// <summary>What the parts of one engine share.</summary>
internal sealed record EngineContext(
    ProxyEngineOptions Options, TimeProvider Time, IRandom Random, ILogger Log, IdentityState Identity, Gatekeeper Gatekeeper, TokenProviders Tokens, RateLimiter Limits,
    MeshMetrics Metrics)
{
    private readonly CounterSeries[] _lanes = [.. Enum.GetNames<Lane>().Select(lane => Metrics.Lanes.Requests(lane.ToLowerInvariant()))];

    /// <summary>What carries the connections of apps and peers.</summary>
    public required SocketTransport Sockets { get; init; }

    /// <summary>Null where the sessions of callers from outside are their own affair.</summary>
    public GatewaySessions? Sessions { get; init; }

    /// <summary>For requests that no route gave one.</summary>
    public RoutePolicy Policy { get; } = new() { RequestTimeout = Options.RequestTimeout, Retry = Options.Retry };

    public AccessLog AccessLog { get; } = new(Time, Metrics.Registry);

    /// <summary>Connections to any listener that have brought nothing yet.</summary>
    public Arrivals Arrivals { get; } = new();

    public MemoryBound Memory { get; } = new(Options.MaxMemoryBytes, ProcessMemory.Instance, BlockPool.Instance);

    /// <summary>The same clock, whose timers fire on the event loop that asks, if it is one.</summary>
    public TimeProvider Timers => EventLoop.Current?.Time ?? Time;

    /// <summary>The route's own, else <see cref="Policy"/>.</summary>
    public RoutePolicy PolicyOf(in RequestPlan plan) => ReferenceEquals(plan.Policy, RoutePolicy.Default) ? Policy : plan.Policy;

    /// <summary>Counts and logs a request, once, whichever lane it took.</summary>
    public void Record(in EndedRequest ended)
    {
        AccessLog.Write(ended);
        (ended.Cluster?.Traffic ?? ended.Request.Connection.Traffic)?.Http(isGrpc: ended.GrpcStatus is not null)
            .Record(ended.Status, ended.Flag, ended.Duration, ended.BytesReceived, ended.BytesSent, ended.GrpcStatus);
        _lanes[(int)ended.Lane].Increment();
    }
}
