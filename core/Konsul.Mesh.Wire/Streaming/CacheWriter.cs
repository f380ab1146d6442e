using System.Threading.Channels;
using Konsul.Mesh.Wire.Caching;
using Microsoft.Extensions.Logging;

namespace Konsul.Mesh.Wire.Streaming;

/// <summary>Writes the newest state to the cache in the background, at most once a second.</summary>
internal sealed class CacheWriter : IAsyncDisposable
{
    private static readonly TimeSpan Pause = TimeSpan.FromSeconds(1);

    private readonly Channel<ProxyConfiguration> _newest = Channel.CreateBounded<ProxyConfiguration>(
        new BoundedChannelOptions(1) { FullMode = BoundedChannelFullMode.DropOldest, SingleReader = true });

    private readonly SnapshotCache _cache;
    private readonly TimeProvider _time;
    private readonly ILogger _log;
    private readonly CancellationTokenSource _ending = new();
    private readonly Task _writing;

    public CacheWriter(SnapshotCache cache, TimeProvider time, ILogger log)
    {
        (_cache, _time, _log) = (cache, time, log);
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
        ProxyConfiguration? written = null;
        await foreach (var held in _newest.Reader.ReadAllAsync())
        {
            // The directory comes first, because the resources are of no use without it.
            var error = held.Directory is { } directory ? _cache.Write(directory) : null;
            var isWritten = ReferenceEquals(written?.Resources, held.Resources) && written.Revisions == held.Revisions;
            error ??= isWritten ? null : _cache.Write(held.Resources.Export(), held.NeedsDirectory, held.Revisions);
            written = error is null ? held : null;
            if (error is not null)
            {
                _log.LogWarning("{Reason}", error);
            }

            await Task.Delay(Pause, _time, _ending.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }
}
