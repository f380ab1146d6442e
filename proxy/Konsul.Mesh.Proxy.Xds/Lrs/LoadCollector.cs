using Konsul.Mesh.Model;
using Konsul.Mesh.Model.Snapshots;
using Konsul.Mesh.Proxy.Xds.Translation;
using Konsul.Mesh.Proxy.Xds.V3;
using Cluster = Konsul.Mesh.Model.Snapshots.Cluster;

namespace Konsul.Mesh.Proxy.Xds.Lrs;

/// <summary>
/// Sums the load reports of all streams by edge. A report has the calls that ended since the one before, which add up until they are
/// collected, and the calls in progress, which stand until their stream corrects them or ends. Thread-safe.
/// </summary>
public sealed class LoadCollector
{
    /// <summary>A server accepts no more in one report.</summary>
    internal const int MaxEdges = 1000;

    /// <summary>An app has a stream for each process, and with some libraries for each target.</summary>
    internal const int MaxStreams = 1024;

    /// <summary>Localities with calls in progress, over all streams.</summary>
    internal const int MaxBusyLocalities = 10_000;

    /// <summary>Keeps every sum far from overflowing.</summary>
    private const ulong MaxCount = 1_000_000_000;

    private readonly Lock _lock = new();
    private readonly HashSet<StreamLoad> _streams = [];
    private Dictionary<LoadEdge, LoadCounts> _edges = [];
    private int _busyLocalities;
    private bool _isComplete = true;

    /// <summary>Ends the interval.</summary>
    public CollectedLoad Collect()
    {
        lock (_lock)
        {
            foreach (var (edge, inProgress) in _streams.SelectMany(stream => stream.Busy.Values))
                Add(edge, new(InProgress: inProgress));
            var collected = new CollectedLoad(_edges, _isComplete);
            _edges = [];
            _isComplete = true;
            return collected;
        }
    }

    /// <returns>Null if there are too many.</returns>
    internal StreamLoad? Open()
    {
        lock (_lock)
        {
            if (_streams.Count >= MaxStreams)
            {
                _isComplete = false;
                return null;
            }

            var stream = new StreamLoad();
            _streams.Add(stream);
            return stream;
        }
    }

    internal void Close(StreamLoad stream)
    {
        lock (_lock)
        {
            ForgetCallsInProgress(stream);
            _streams.Remove(stream);
        }
    }

    /// <param name="snapshot">Clusters that it does not have are ignored.</param>
    internal void Record(StreamLoad stream, LoadStatsRequest report, ProxySnapshot snapshot)
    {
        lock (_lock)
        {
            if (!stream.OmitsUnchanged)
                ForgetCallsInProgress(stream);
            foreach (var stats in report.ClusterStats)
            {
                // Also for a cluster that has been removed, whose calls would otherwise stay in progress.
                foreach (var locality in stats.UpstreamLocalityStats)
                    _busyLocalities -= stream.Busy.Remove((stats.ClusterName, NameOf(locality))) ? 1 : 0;
                if (snapshot.Clusters.TryGetValue(stats.ClusterName, out var cluster))
                    Record(stream, stats, cluster);
            }

            // Otherwise every stream in turn could keep the capacity for all localities.
            stream.Busy.TrimExcess();
        }
    }

    private static string NameOf(UpstreamLocalityStats stats) => stats.Locality?.SubZone ?? "";

    private static long Limited(ulong count) => (long)Math.Min(count, MaxCount);

    private void Record(StreamLoad stream, ClusterStats stats, Cluster cluster)
    {
        var direct = new LoadEdge(PeeredName.Of(cluster.Service, cluster.Peer), cluster.Datacenter, cluster.Subset(), ReachedProxy: false);
        Add(direct, new(Dropped: Limited(stats.TotalDroppedRequests)));
        foreach (var locality in stats.UpstreamLocalityStats)
        {
            var name = NameOf(locality);
            if (name.Length > LocalityNames.MaxLength)
                continue;
            var edge = direct with { ReachedProxy = !LocalityNames.IsNative(name) };
            Add(edge, new(Succeeded: Limited(locality.TotalSuccessfulRequests), Failed: Limited(locality.TotalErrorRequests)));
            if (locality.TotalRequestsInProgress == 0)
                continue;
            if (_busyLocalities >= MaxBusyLocalities)
                _isComplete = false;
            else if (stream.Busy.TryAdd((cluster.Name, name), (edge, Limited(locality.TotalRequestsInProgress))))
                _busyLocalities++;
        }
    }

    private void Add(LoadEdge edge, LoadCounts counts)
    {
        if (counts == default)
            return;
        if (_edges.TryGetValue(edge, out var known) || _edges.Count < MaxEdges)
            _edges[edge] = known.Add(counts);
        else
            _isComplete = false;
    }

    private void ForgetCallsInProgress(StreamLoad stream)
    {
        _busyLocalities -= stream.Busy.Count;
        stream.Busy.Clear();
    }

    /// <summary>What one stream has said about its calls in progress.</summary>
    internal sealed class StreamLoad
    {
        /// <summary>Whether the library leaves out a locality in which no call began or ended, although some are in progress.</summary>
        public bool OmitsUnchanged { get; set; }

        public Dictionary<(string Cluster, string Locality), (LoadEdge Edge, long InProgress)> Busy { get; } = [];
    }
}
