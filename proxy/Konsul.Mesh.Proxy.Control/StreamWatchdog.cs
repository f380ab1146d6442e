using Konsul.Mesh.Wire.Streaming;

namespace Konsul.Mesh.Proxy.Control;

/// <summary>
/// Notices a resumed discovery stream that gets no response although its server passes the health checks. After a GOAWAY those checks use
/// a new connection, so they say nothing about a stream that is still on the old one, whose peer may be gone.
/// </summary>
internal sealed class StreamWatchdog
{
    private const int MinChecks = 4;
    private const int MaxChecks = 32;

    private int _limit = MinChecks;
    private int _checks;

    /// <summary>Identifies the stream that the checks were counted for.</summary>
    private long _disconnects;

    /// <summary>Call after each health check that passes. The limit doubles each time, so that a slow server responds in the end.</summary>
    public bool IsStuck(DiscoveryState state)
    {
        if (state is not { Connected: false, Denial: null, Version: > 0 })
        {
            (_checks, _limit) = (0, MinChecks);
            return false;
        }

        _checks = state.Disconnects == _disconnects ? _checks + 1 : 1;
        _disconnects = state.Disconnects;
        if (_checks < _limit)
            return false;

        (_checks, _limit) = (0, Math.Min(2 * _limit, MaxChecks));
        return true;
    }
}
