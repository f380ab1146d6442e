namespace Konsul.Mesh.Proxy.Core.Clusters.Dialing;

/// <summary>
/// What TCP connections to an endpoint carry, as far as the last ones tell. A handshake costs as much CPU as it costs more to carry some megabytes over a shared link than
/// over a connection of their own.
/// </summary>
internal sealed class ConnectionVolume
{
    private const long Much = 8 * 1024 * 1024;

    /// <summary>What the last one counts for, one part in so many.</summary>
    private const int Weight = 4;
    private long _average;

    /// <summary>Whether the next one is worth a handshake.</summary>
    public bool IsLarge => Volatile.Read(ref _average) > Much;

    /// <param name="bytes">Both ways.</param>
    public void Ended(long bytes)
    {
        // One that is lost between two threads changes nothing.
        var average = Volatile.Read(ref _average);
        Volatile.Write(ref _average, average + ((bytes - average) / Weight));
    }
}
