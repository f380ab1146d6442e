using Konsul.Mesh.Net;

namespace Konsul.Mesh.Raft.Host.Peers.Streams;

/// <summary>Capped exponential backoff with 50% jitter, so that servers do not reconnect in lockstep.</summary>
internal sealed class ReconnectBackoff(TimeSpan min, TimeSpan max, IReconnectJitter jitter)
{
    private int _failures;

    public TimeSpan Next() => ExponentialBackoff.Delay(++_failures, min, max, jitter.Next());

    public void Reset() => _failures = 0;
}
