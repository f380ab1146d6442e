using Konsul.Mesh.Proxy.NodeAgent.Servers;

namespace Konsul.Mesh.Proxy.NodeAgent.Cache;

/// <summary>One response for one token. <see cref="WatchCache"/> changes it under its lock.</summary>
/// <param name="owner">A hash of the token, which is all of it that is saved.</param>
internal sealed class CacheEntry(string owner, string target)
{
    /// <summary>About what an entry takes besides its body. Most of it is the open request of its watch.</summary>
    public const int OverheadBytes = 6000;

    /// <summary>A body counts for at least this part of its plain size, which bounds the cache's file.</summary>
    private const int MaxCompressionRatio = 4;

    private volatile BufferedResponse? _response;
    private TaskCompletionSource<BufferedResponse>? _first = new(TaskCreationOptions.RunContinuationsAsynchronously);

    public string Owner => owner;

    public string Target => target;

    /// <summary>Null before the first. A refusal stays here after it has evicted the entry.</summary>
    public BufferedResponse? Response
    {
        get => _response;
        set => _response = value;
    }

    /// <summary>A blocking query is open, so the response is current.</summary>
    public bool IsLive { get; set; }

    /// <summary>When the response was last known to be current, if it is not live.</summary>
    public DateTimeOffset ValidAt { get; set; }

    /// <summary>The timestamp of the last write through this agent that may have changed it; 0 for none.</summary>
    public long WrittenAt { get; set; }

    public bool IsEvicted { get; set; }

    public bool IsPinned { get; set; }

    public Signal Changed { get; } = new();

    /// <summary>Completes with the watch's first response, or with its failure. Null from then on, which frees that response.</summary>
    public Task<BufferedResponse>? First => _first?.Task;

    /// <summary>Null for a restored entry until a request brings its token.</summary>
    public CancellationTokenSource? Watch { get; set; }

    public LinkedListNode<CacheEntry>? Position { get; set; }

    public long Size => OverheadBytes + (target.Length * 2)
        + (Response?.Body is { } body ? Math.Max(body.StoredLength, body.Length / MaxCompressionRatio) : 0);

    public void CompleteFirst(BufferedResponse response) => Interlocked.Exchange(ref _first, null)?.SetResult(response);
}
