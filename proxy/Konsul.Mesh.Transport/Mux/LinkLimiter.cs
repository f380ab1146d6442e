using Konsul.Mesh.Transport.Buffers;

namespace Konsul.Mesh.Transport.Mux;

/// <summary>
/// Keeps the links of an engine, about 50 KiB each, within its memory limit. From the first line on, each new link drains the
/// least recently used one, which fails no call. Thread-safe.
/// </summary>
public sealed class LinkLimiter(BufferBudget budget)
{
    /// <summary>With fewer links, a shortage has another cause.</summary>
    public const int MinLinks = 128;

    /// <summary>A link that drains behind a long stream frees nothing, and its peer opens another.</summary>
    private const int MaxDraining = 32;

    private readonly Lock _lock = new();
    private readonly HashSet<MuxConnection> _links = [];

    /// <summary>Whether so many links cannot be drained that further peers must be refused.</summary>
    public bool IsFull => budget.Pressure >= Pressure.Refuse && _links.Count > budget.MemoryLimit / (192 * 1024);

    internal void Add(MuxConnection link)
    {
        MuxConnection? oldest = null;
        lock (_lock)
        {
            if (_links.Count >= MinLinks && budget.Pressure >= Pressure.Refuse)
            {
                // An open HTTP stream is usually idle in the client's pool. An open TCP stream is an app's connection.
                var mayHaveStreams = _links.Count(l => l.IsLeaving) < MaxDraining;
                oldest = _links.Where(l => l is { IsNew: false, IsLeaving: false })
                    .Where(l => l.OpenStreams == 0 || (mayHaveStreams && l.Kind == MuxStream.Http))
                    .MinBy(l => l.HeardAt);
            }

            _links.Add(link);
        }

        oldest?.Leave();
        oldest?.Leaving?.Invoke();
    }

    internal void Remove(MuxConnection link)
    {
        lock (_lock)
            _links.Remove(link);
    }
}
