namespace Konsul.Mesh.Proxy.Sidecar.Reporting;

/// <summary>
/// Decides which intervals end with a report, when the server asks for several in each. One thread ends intervals; any may set
/// <see cref="IntervalsPerReport"/>.
/// </summary>
/// <remarks>
/// Each report promises when the next will come, and the servers wait accordingly. A longer period therefore begins only after the next
/// report, while a shorter one applies at once.
/// </remarks>
/// <param name="phase">Random, so that proxies which are slowed down at the same moment do not report at the same moments.</param>
internal sealed class ReportSchedule(int phase)
{
    /// <summary>Bounds what a server may ask for.</summary>
    public const int MaxIntervalsPerReport = 12;

    private volatile int _intervalsPerReport = 1;
    private long _intervals = phase;
    private int _sinceReport;

    public int IntervalsPerReport
    {
        get => _intervalsPerReport;
        set => _intervalsPerReport = Math.Clamp(value, 1, MaxIntervalsPerReport);
    }

    /// <summary>The most intervals from the last report to the next.</summary>
    public int Promised { get; private set; } = 1;

    /// <returns>Whether a report is due.</returns>
    public bool EndInterval()
    {
        var wanted = IntervalsPerReport;
        _intervals++;
        _sinceReport++;
        if (_sinceReport < Promised && _intervals % wanted != 0)
            return false;
        _sinceReport = 0;
        Promised = wanted;
        return true;
    }
}
