namespace Konsul.Mesh.Proxy.Core.Traffic;

/// <summary>
/// Counts the TCP connections of an edge whose client has sent something and has heard nothing. Each counts once: when it ends, or when it
/// has waited for a whole report interval. Two counters stand in for a list, and a connection keeps only a ticket: the number of the
/// interval in which its wait began. Not thread-safe.
/// </summary>
internal struct UnansweredConnections()
{
    /// <summary>The ticket of a connection that has carried nothing yet.</summary>
    private const long Unused = 0;

    /// <summary>The ticket of one that has had a response, or has ended.</summary>
    private const long Settled = -1;

    private long _interval = 2;
    private long _beganInThisInterval;
    private long _beganInLastInterval;

    public void OnBytes(ref long ticket, long received, long sent)
    {
        if (sent > 0)
        {
            Settle(ref ticket);
        }
        else if (received > 0 && ticket == Unused)
        {
            ticket = _interval;
            _beganInThisInterval++;
        }
    }

    /// <summary>Ends a connection's wait.</summary>
    /// <returns>What to count if it ends without a response; nothing if it did not wait, or has been counted.</returns>
    public RequestOutcomes Settle(ref long ticket)
    {
        var beganIn = ticket;
        ticket = Settled;
        if (beganIn == _interval)
        {
            _beganInThisInterval--;
            return RequestOutcomes.Incomplete(hasResponse: false);
        }

        if (beganIn == _interval - 1)
        {
            _beganInLastInterval--;
            return Overdue(1);
        }

        return default;
    }

    /// <returns>The connections that have now waited for a whole interval.</returns>
    public RequestOutcomes EndInterval()
    {
        var overdue = Overdue(_beganInLastInterval);
        (_beganInLastInterval, _beganInThisInterval) = (_beganInThisInterval, 0);
        _interval++;
        return overdue;
    }

    private static RequestOutcomes Overdue(long count) => new(Overdue: count, Unanswered: count);
}
