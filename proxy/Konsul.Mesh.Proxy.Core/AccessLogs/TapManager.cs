using System.Threading.Channels;
using Konsul.Mesh.Model.Text;
using Konsul.Mesh.Proxy.Core.Requests;
using Konsul.Mesh.Proxy.Core.Traffic;

namespace Konsul.Mesh.Proxy.Core.AccessLogs;

/// <summary>Filters, rate limits and redacts the records of taps. A full queue drops records and never delays a request.</summary>
public sealed class TapManager
{
    internal const int QueueCapacity = 256;
    internal const int MaxPathLength = 1024;
    internal const int MaxHeaderLength = 256;
    internal const int MaxHeadersLength = 4096;
    private const int MaxMethodLength = 32;
    private const int MaxTaps = 64;
    private const int DefaultRate = 100;
    private const int MaxRate = 1000;

    private readonly Channel<TapRecord> _queue = Channel.CreateBounded<TapRecord>(QueueCapacity);
    private readonly bool _includesPaths;
    private readonly TimeProvider _time;
    private volatile Tap[] _taps = [];

    internal TapManager(bool includesPaths, TimeProvider time) => (_includesPaths, _time) = (includesPaths, time);

    public ChannelReader<TapRecord> Records => _queue.Reader;

    internal bool IsActive => _taps.Length > 0;

    /// <summary>Replaces the active taps. Those that stay keep their counters.</summary>
    public void Use(IEnumerable<TapFilter> filters) =>
        _taps = [.. filters.Take(MaxTaps).Select(filter => Array.Find(_taps, tap => tap.Filter == filter) ?? new Tap(filter, _time))];

    internal void Offer(EdgeKey edge, AccessEntry entry, CallResult result)
    {
        var status = Math.Max(entry.Status, result switch { CallResult.Error => 500, CallResult.Denied => 403, _ => 0 });
        foreach (var tap in _taps)
        {
            if (status >= tap.Filter.MinStatus && Matches(tap.Filter, edge, entry.Request) && tap.TryTake(out var skipped)
                && (_queue.Reader.Count >= QueueCapacity || !_queue.Writer.TryWrite(CreateRecord(tap.Filter, edge, entry, skipped))))
            {
                tap.Skip(skipped + 1);
            }
        }
    }

    private static string Truncate(string text, int length) => text.Length <= length ? text : $"{text[..(length - 1)]}…";

    private static Dictionary<string, string> RedactHeaders(IRequestView request)
    {
        var (headers, length) = (new Dictionary<string, string>(StringComparer.Ordinal), 0);
        foreach (var (name, values) in request.Headers)
        {
            var key = Truncate(name, MaxHeaderLength).ToLowerInvariant();
            var value = Truncate(AccessFields.Redact(values.ToString(), Redactor.IsSecretName(name)), MaxHeaderLength);
            if ((length += key.Length + value.Length + 1) > MaxHeadersLength)
            {
                break;
            }

            headers[key] = headers.TryGetValue(key, out var earlier) ? $"{earlier},{value}" : value;
        }

        return headers;
    }

    private bool Matches(TapFilter filter, EdgeKey edge, IRequestView? request) =>
        (filter.Source.Length == 0 || filter.Source == edge.Source)
        && (filter.Destination.Length == 0 || filter.Destination == edge.Destination)
        && (filter.Method.Length == 0 || filter.Method.Equals(request?.Method, StringComparison.OrdinalIgnoreCase))
        && (filter.PathPrefix.Length == 0
            || (_includesPaths && request is not null && request.Path.StartsWith(filter.PathPrefix, StringComparison.Ordinal)));

    /// <summary>Without paths there are no headers either, since Referer and others contain paths.</summary>
    private TapRecord CreateRecord(TapFilter filter, EdgeKey edge, AccessEntry entry, long skipped) => new(filter.Id, edge, skipped)
    {
        Start = entry.Start,
        Duration = entry.Duration,
        Method = Truncate(entry.Request?.Method ?? "", MaxMethodLength),
        Path = _includesPaths ? Truncate(Redactor.Redact(entry.Request?.Target.Text ?? ""), MaxPathLength) : "",
        Status = entry.Status,
        GrpcStatus = entry.GrpcStatus,
        Flag = entry.Flag,
        RequestBytes = entry.BytesReceived,
        ResponseBytes = entry.BytesSent,
        Upstream = entry.UpstreamHost ?? "",
        TraceId = entry.Request?.TraceId ?? "",
        Headers = _includesPaths && filter.IncludesHeaders && entry.Request is { } request ? RedactHeaders(request) : [],
    };

    private sealed class Tap(TapFilter filter, TimeProvider time)
    {
        private readonly Lock _lock = new();
        private readonly long _rate = filter.MaxPerSecond == 0 ? DefaultRate : Math.Min(filter.MaxPerSecond, MaxRate);
        private long _second = time.GetTimestamp();
        private long _taken;
        private long _skipped;

        public TapFilter Filter => filter;

        public bool TryTake(out long skipped)
        {
            var now = time.GetTimestamp();
            lock (_lock)
            {
                if (now - _second >= time.TimestampFrequency)
                {
                    (_second, _taken) = (now, 0);
                }

                var isTaken = ++_taken <= _rate;
                (skipped, _skipped) = (_skipped, isTaken ? 0 : _skipped + 1);
                return isTaken;
            }
        }

        public void Skip(long count)
        {
            lock (_lock)
            {
                _skipped += count;
            }
        }
    }
}
