namespace Konsul.Mesh.Transport.Mux;

/// <summary>
/// Estimates a stream's bandwidth-delay product as the bytes that its reader consumes per round trip, like TCP's receive buffer
/// autotuning. Measuring at the reader covers all three possible bottlenecks: the sender, the network and the reader.
/// </summary>
internal struct BdpEstimator
{
    /// <summary>1 Gbit/s in bytes per second: the rate assumed where none has been measured.</summary>
    public const double AssumedRate = 125e6;

    /// <summary>10 Gbit/s. A higher sample only shows that the reader was catching up on buffered data.</summary>
    private const double MaxRate = 10 * AssumedRate;
    private TimeSpan _sampleStart;
    private long _sampleBytes;
    private bool _assumesFastPath;

    public double Bytes { get; private set; }

    /// <summary>The window has stalled the stream, so the samples say nothing about the path. Takes effect with an update.</summary>
    public void AssumeFastPath() => _assumesFastPath = true;

    /// <param name="consumed">Bytes read since the last call.</param>
    /// <param name="now">On any monotonic clock.</param>
    /// <param name="roundTrip">The link's minimum; zero while unknown.</param>
    /// <param name="isReaderBehind">Whether data is piling up in front of the reader.</param>
    public void Update(int consumed, TimeSpan now, TimeSpan roundTrip, bool isReaderBehind)
    {
        _sampleBytes += consumed;
        var elapsed = now - _sampleStart;
        if (elapsed <= roundTrip)
        {
            Bytes = Math.Max(Bytes, _sampleBytes);
        }
        else
        {
            // Decay slowly, so that a pause between requests or TCP's slow start does not cost the stream its window.
            Bytes = Math.Max(_sampleBytes * (roundTrip / elapsed), isReaderBehind ? 0 : Bytes * 7 / 8);
            (_sampleStart, _sampleBytes) = (now, 0);
        }

        if (_assumesFastPath && roundTrip > TimeSpan.Zero)
        {
            (Bytes, _assumesFastPath) = (Math.Max(Bytes, AssumedRate * roundTrip.TotalSeconds), false);
        }

        Bytes = Math.Min(Bytes, MaxRate * roundTrip.TotalSeconds);
    }
}
