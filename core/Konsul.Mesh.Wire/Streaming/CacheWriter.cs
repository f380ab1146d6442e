using System.Threading.Channels;
using Konsul.Mesh.Wire.Caching;
using Microsoft.Extensions.Logging;

namespace Konsul.Mesh.Wire.Streaming;

/// <summary>Writes the newest state to the cache in the background, at most once a second, and retries until that succeeds.</summary>
internal sealed class CacheWriter : IAsyncDisposable
{
    private static readonly TimeSpan Pause = TimeSpan.FromSeconds(1);

    private readonly Channel<ProxyConfiguration> _newest = Channel.CreateBounded<ProxyConfiguration>(
        new BoundedChannelOptions(1) { FullMode = BoundedChannelFullMode.DropOldest, SingleReader = true });

    private readonly SnapshotCache _cache;
    private readonly TimeProvider _time;
    private readonly ILogger _log;
    private readonly CancellationTokenSource _ending = new();
    private readonly Action<string?> _report;
    private readonly Task _writing;
    private ProxyConfiguration? _written;
    private bool _isFailing;

    /// <param name="report">Takes the error of each write, or null.</param>
    public CacheWriter(SnapshotCache cache, Action<string?> report, TimeProvider time, ILogger log)
    {
        (_cache, _report, _time, _log) = (cache, report, time, log);
        _writing = Task.Run(WriteAsync);
    }

    public void Offer(ProxyConfiguration held) => _newest.Writer.TryWrite(held);

    /// <summary>Returns when the last state is written.</summary>
    public async ValueTask DisposeAsync()
    {
        _newest.Writer.TryComplete();
        await _ending.CancelAsync();
        await _writing;
        _ending.Dispose();
    }

    private async Task WriteAsync()
    {
        while (await _newest.Reader.WaitToReadAsync())
        {
            ProxyConfiguration? held = null;
            do
            {
                held = _newest.Reader.TryRead(out var newer) ? newer : held;
                Write(held!);
                await Task.Delay(Pause, _time, _ending.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            }
            while (_written is null && !_ending.IsCancellationRequested);
        }
    }

    private void Write(ProxyConfiguration held)
    {
        // The directory comes first, because the resources are of no use without it.
        var error = held.Directory is { } directory ? _cache.Write(directory) : null;
        var isWritten = ReferenceEquals(_written?.Resources, held.Resources) && _written.Revisions == held.Revisions;
        error ??= isWritten ? null : _cache.Write(held.Resources.Export(), held.NeedsDirectory, held.Revisions);
        if (error is not null && !_isFailing)
        {
            _log.LogWarning("{Reason}", error);
        }

        (_written, _isFailing) = (error is null ? held : null, error is not null);
        _report(error);
    }
}
