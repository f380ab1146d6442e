namespace Konsul.Mesh.Proxy.Core.Resilience.AdaptiveConcurrency;

/// <summary>Windows in a row whose latency is above the target, at about the same throughput. All times are in seconds.</summary>
/// <remarks>
/// In a growing queue, the backlog grows in every window and the latency reaches one peak after another, while the throughput stays at the
/// service's capacity. After a burst the backlog shrinks instead, and a slower version has one peak.
/// <para>
/// The start of long calls looks most alike, because the shorter ones among them end first. Little's law tells the two apart: behind a FIFO
/// queue, even a quick call waits for the whole backlog, so latency × arrival rate is about the backlog. An app that shares its time among
/// all calls lacks that sign, and a gentle rise may be an app that slows down by degrees. In both cases the latency must grow much further.
/// </para>
/// </remarks>
internal sealed class LatencyRise(WindowSummary onset, double onsetLatency)
{
    /// <summary>How often a sign must show.</summary>
    private const int Persistence = 3;

    /// <summary>The factors by which the latency must grow with clear signs and without, and the peaks that it needs without.</summary>
    private const double ClearGrowth = 2;
    private const double UnclearGrowth = 8;
    private const int UnclearPeaks = 10;

    /// <summary>In seconds per second. A queue's delay cannot grow faster than time passes; the rest allows for noise.</summary>
    private const double MaxSlope = 1.5;

    /// <summary>In seconds per second. A FIFO queue's delay grows that fast at a tenth above the capacity.</summary>
    private const double SteepSlope = 0.1;

    /// <summary>The least growth of the latency, and of the backlog in calls. A busy service that keeps up has shorter queues.</summary>
    private const double LeastDelay = 1;
    private const int LeastQueue = 32;

    /// <summary>The part of the backlog that a quick call must have waited for. It is about a quarter when long calls start.</summary>
    private const double FifoFraction = 0.7;

    /// <summary>Values within these factors count as equal.</summary>
    private const double SimilarThroughput = 1.7;
    private const double SimilarLatency = 1.1;

    /// <summary>The windows without a new peak after which a latency counts as normal.</summary>
    private const int SettlingWindows = 30;

    private readonly WindowSummary _onset = onset;
    private WindowSummary _latest = onset;
    private int _backlogAtPeak = onset.Backlog;
    private double? _peak;
    private int _peaks;
    private int _windowsSincePeak;
    private int _growingWindows;
    private int _fifoWindows;

    public bool HasSettled => _windowsSincePeak >= SettlingWindows && _latest.Backlog < _backlogAtPeak + LeastQueue;

    public bool IsGrowingQueue
    {
        get
        {
            var isSteep = _latest.Latency - onsetLatency >= SteepSlope * (_latest.End - _onset.End);
            var isClear = isSteep && _fifoWindows >= Persistence;
            var neededPeaks = isClear ? Persistence : UnclearPeaks;
            var neededGrowth = isClear ? ClearGrowth : UnclearGrowth;
            var neededLatency = Math.Max(neededGrowth * onsetLatency, onsetLatency + LeastDelay);
            var isLatencyRising = _windowsSincePeak == 0 && _peaks >= neededPeaks && _peak >= neededLatency;
            var isBacklogGrowing = _growingWindows >= Persistence && _latest.Backlog >= _onset.Backlog + LeastQueue;
            return isLatencyRising && isBacklogGrowing;
        }
    }

    /// <returns>False if the throughput has changed or the latency has jumped, so that the window begins another rise.</returns>
    public bool TryExtend(in WindowSummary window, double latency)
    {
        var throughputRatio = window.Throughput / _onset.Throughput;
        var slope = (latency - _latest.Latency) / (window.End - _latest.End);
        if (throughputRatio is > SimilarThroughput or < 1 / SimilarThroughput || slope > MaxSlope)
        {
            return false;
        }

        var waitedForBacklog = latency * window.ArrivalRate >= FifoFraction * window.Backlog;
        _fifoWindows = waitedForBacklog ? _fifoWindows + 1 : 0;
        _growingWindows = window.Backlog > _latest.Backlog ? _growingWindows + 1 : 0;
        _latest = window;
        _windowsSincePeak++;
        if (latency > SimilarLatency * (_peak ?? onsetLatency))
        {
            _peak = latency;
            _backlogAtPeak = window.Backlog;
            _peaks++;
            _windowsSincePeak = 0;
        }

        return true;
    }
}
