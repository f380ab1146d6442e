namespace Konsul.Mesh.Server.Features.Autopilot;

/// <summary>
/// How many voters a cluster is meant to have. Growing it looks just like starting replacements first, except that no old server then
/// stops. So a larger size counts once the cluster has kept it for an hour. Each server watches this for itself. Not thread-safe.
/// </summary>
/// <param name="expected">The size with which the cluster was set up.</param>
internal sealed class IntendedSize(int expected, TimeProvider time)
{
    /// <summary>The lowest intended size. A cluster of fewer voters survives no failure.</summary>
    private const int Least = 3;

    private static readonly TimeSpan Memory = TimeSpan.FromHours(1);

    /// <summary>A size that lasts for less is a step on the way to another.</summary>
    private static readonly TimeSpan Settling = TimeSpan.FromMinutes(1);

    /// <summary>When the cluster last had each size that it had settled on.</summary>
    private readonly Dictionary<int, long> _lastSeen = [];
    private (int Voters, long Since) _current;

    /// <summary>Call it every few seconds, with the voters that the cluster has now.</summary>
    /// <returns>The intended number.</returns>
    public int Observe(int voters)
    {
        var now = time.GetTimestamp();
        _current = voters == _current.Voters ? _current : (voters, now);
        if (voters >= Least && (voters == expected || time.GetElapsedTime(_current.Since, now) >= Settling))
        {
            _lastSeen[voters] = now;
        }

        var recent = _lastSeen.Where(size => time.GetElapsedTime(size.Value, now) < Memory).Select(size => size.Key);
        return Math.Max(Math.Max(Least, expected), recent.Append(voters).Min());
    }
}
