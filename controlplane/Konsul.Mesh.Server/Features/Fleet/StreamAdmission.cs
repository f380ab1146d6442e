using Konsul.Mesh.Api.Features.Workloads;
using Konsul.Mesh.Model;
using Konsul.Mesh.Net;
using Konsul.Mesh.Server.Http.Overload;

namespace Konsul.Mesh.Server.Features.Fleet;

/// <summary>
/// Limits the rate of new discovery streams in a large fleet, so that they leave CPU for open streams and for Raft, and defers them all
/// while the server is overloaded. A proxy that returns after its delay is always admitted, so no client can lock the others out.
/// Thread-safe.
/// </summary>
internal sealed class StreamAdmission(
    int perSecond, FleetPace pace, LoadShedder shedder, FleetMetrics metrics, TimeProvider time, IRandom random)
{
    public const int PerSecondPerCore = 100;

    private static readonly TimeSpan ReservationLifetime = TimeSpan.FromMinutes(2);

    private readonly Lock _lock = new();
    private readonly TokenBucket _rate = TokenBucket.ForRate(perSecond, time);
    private readonly Dictionary<ProxyKey, (long At, TimeSpan Delay)> _reservations = [];
    private long _sweptAt = time.GetTimestamp();

    /// <param name="mayRefuse">False for a proxy that would try the next server at once, at the cost of another handshake.</param>
    /// <returns>Null if the stream is admitted, otherwise when to try again.</returns>
    public TimeSpan? Admit(ProxyKey proxy, bool mayRefuse)
    {
        var isOverloaded = shedder.IsOverloaded();
        lock (_lock)
        {
            var now = time.GetTimestamp();
            RemoveExpired(now);
            TimeSpan? left = _reservations.Remove(proxy, out var held) ? held.Delay - time.GetElapsedTime(held.At, now) : null;
            var hasRoom = !isOverloaded && _rate.TryTake();
            if (hasRoom || !mayRefuse || !pace.IsLarge || left <= TimeSpan.Zero)
                return null;

            var delay = left ?? pace.ReconnectSpread * random.NextDouble();
            _reservations[proxy] = (now, delay);
            metrics.Refused();
            if (isOverloaded)
                shedder.NoteRefusedStream();
            return delay;
        }
    }

    private void RemoveExpired(long now)
    {
        if (time.GetElapsedTime(_sweptAt, now) < ReservationLifetime)
            return;
        _sweptAt = now;
        foreach (var (proxy, _) in _reservations.Where(r => time.GetElapsedTime(r.Value.At, now) >= ReservationLifetime))
            _reservations.Remove(proxy);
    }
}
