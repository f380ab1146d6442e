namespace Konsul.Mesh.Proxy.Core.Resilience.Queueing;

/// <summary>Tells a flood from a burst, for as long as a queue stands. Times are in seconds. Not thread-safe.</summary>
/// <remarks>
/// A long queue proves nothing: the app works off a burst, and a caller with a fixed number of calls in flight only waits longer. In a
/// flood, clearly more calls arrive than the app answers in several windows in a row, and the excess is several windows of work. A window
/// without any response is a pause or a cold start, after which the app may catch up.
/// </remarks>
internal sealed class FloodDetector(double start)
{
    private const double LeastWindow = 1;
    private const int Persistence = 3;
    private const double ClearExcess = 1.1;

    /// <summary>Refused clients may call again at once, and so keep up a flood that waiting would end. So it is tested again.</summary>
    private const double VerdictLifetime = 60;

    private double _windowStart = start;
    private double? _floodStart;
    private int _arrivals;
    private int _responses;
    private long _excess;
    private int _growingWindows;

    public bool IsFlooded => _floodStart is not null;

    public void CountArrival() => _arrivals++;

    public void CountResponse() => _responses++;

    public void Update(double usualLatency, double now)
    {
        if (now - _windowStart < Math.Max(LeastWindow, usualLatency))
        {
            return;
        }

        var isGrowing = _responses > 0 && _arrivals > ClearExcess * _responses;
        _growingWindows = isGrowing ? _growingWindows + 1 : 0;
        _excess += _arrivals - _responses;
        if (now - _floodStart > VerdictLifetime)
        {
            (_floodStart, _growingWindows, _excess) = (null, 0, 0);
        }
        else if (_growingWindows >= Persistence && _excess >= Persistence * _responses)
        {
            _floodStart ??= now;
        }

        (_windowStart, _arrivals, _responses) = (now, 0, 0);
    }
}
