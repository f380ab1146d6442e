using Konsul.Mesh.Model;
using Konsul.Mesh.Wire.V1;

namespace Konsul.Mesh.Proxy.Control;

/// <summary>
/// The keepalives on the report stream. While the server acknowledges them, neither health checks nor HTTP heartbeats are sent.
/// Thread-safe.
/// </summary>
internal sealed class StreamKeepalive(TimeProvider time, IRandom random)
{
    private static readonly TimeSpan RoundTrip = TimeSpan.FromMilliseconds(250);

    /// <summary>This proxy's part of the spread, so that the proxies of a server that hangs or has no leader leave it one by one.</summary>
    private readonly double _turn = 0.2 + (0.65 * random.NextDouble());

    private volatile Acks _acks = new(new KeepaliveAck(), null, null);

    public event Action<KeepaliveAck>? Acknowledged;

    /// <summary>Raised when the server stops accepting <see cref="Heartbeat"/>.</summary>
    public event Action? HeartbeatRefused;

    /// <summary>Null unless the proxy keeps itself registered.</summary>
    public Heartbeat? Heartbeat { get; set; }

    public TimeSpan Interval => TimeSpan.FromMilliseconds(Math.Clamp(_acks.Last.IntervalMs, 1000, 30_000));

    public TimeSpan ReconnectSpread => TimeSpan.FromMilliseconds(Math.Min(_acks.Last.ReconnectSpreadMs, 60_000));

    /// <summary>How long the servers count a heartbeat, at least.</summary>
    public TimeSpan HeartbeatValidity => Interval + RoundTrip + ReconnectSpread;

    /// <summary>Positive while the server needs no health check.</summary>
    public TimeSpan HealthyFor => Left(_acks.HealthyAt, Interval + RoundTrip + (ReconnectSpread * _turn));

    /// <summary>Positive while no HTTP heartbeat is needed.</summary>
    public TimeSpan AcceptedFor => Left(_acks.AcceptedAt, HeartbeatValidity);

    /// <summary>In a large mesh whose server accepted the last heartbeat, late responses suggest overload. Retries add to it.</summary>
    public bool PacesHeartbeats => _acks.Last is { ReconnectSpreadMs: > 0, HeartbeatAccepted: true };

    /// <param name="ack">From the server of the discovery stream; empty if that does not support keepalives.</param>
    public void Acknowledge(KeepaliveAck ack)
    {
        var (before, now) = (_acks, time.GetTimestamp());
        var isHealthy = ack.HasLeader && (ack.HeartbeatAccepted || Heartbeat is null);
        _acks = new Acks(ack, isHealthy ? now : before.HealthyAt, ack.HeartbeatAccepted ? now : null);
        Acknowledged?.Invoke(ack);
        if (before.AcceptedAt is not null && !ack.HeartbeatAccepted)
            HeartbeatRefused?.Invoke();
    }

    private TimeSpan Left(long? since, TimeSpan validity) => since is { } start ? validity - time.GetElapsedTime(start) : TimeSpan.Zero;

    private sealed record Acks(KeepaliveAck Last, long? HealthyAt, long? AcceptedAt);
}
