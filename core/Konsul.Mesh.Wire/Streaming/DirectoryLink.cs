using Konsul.Mesh.Wire.V1;

namespace Konsul.Mesh.Wire.Streaming;

/// <summary>
/// The directory's requests on one stream: subscriptions, and refreshes while the server delays updates. Thread-safe.
/// </summary>
internal sealed class DirectoryLink(Func<DeltaRequest, Task> send, TimeProvider time)
{
    /// <summary>Per delay, so that an app that dials many new addresses cannot load the server.</summary>
    private const int MaxRefreshes = 16;
    private const int MaxUnknownKeys = 1024;

    private static readonly TimeSpan RefreshTimeout = TimeSpan.FromMilliseconds(250);

    /// <summary>How long a delayed update may take to arrive once it is due.</summary>
    private static readonly TimeSpan PushMargin = TimeSpan.FromSeconds(1);

    private readonly Lock _lock = new();
    private readonly HashSet<uint> _unknown = [];
    private HashSet<string> _subscribed = [];
    private Task _sending = Task.CompletedTask;
    private (long Since, TimeSpan Length) _delay;
    private int _refreshesLeft;
    private ulong _lastRefresh;
    private TaskCompletionSource? _refreshed;

    /// <summary>Completes when the requests made so far have been written.</summary>
    public Task Sent
    {
        get
        {
            lock (_lock)
                return _sending;
        }
    }

    /// <summary>Whether the server may be holding back a change of what the key leads to.</summary>
    public bool MayBeStale(uint key, bool isInDirectory)
    {
        lock (_lock)
            return IsDelayed() && (_refreshesLeft > 0 || _refreshed is not null) && (isInDirectory || !_unknown.Contains(key));
    }

    /// <summary>Remembers a destination outside the mesh, so that further connections to it do not wait.</summary>
    public void MarkUnknown(uint key)
    {
        lock (_lock)
        {
            if (_unknown.Count >= MaxUnknownKeys)
                _unknown.Clear();

            _unknown.Add(key);
        }
    }

    /// <summary>Waits briefly for the delayed changes. After a timeout nothing waits until the server's next update.</summary>
    public async Task RefreshAsync()
    {
        Task refreshed;
        lock (_lock)
        {
            if (_refreshed is null)
            {
                _refreshed = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
                _refreshesLeft--;
                Send(new DeltaRequest { Type = ResourceType.Directory, Directory = new() { Refresh = ++_lastRefresh } });
            }

            refreshed = _refreshed.Task;
        }

        await refreshed.WaitAsync(RefreshTimeout, time).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        lock (_lock)
            _delay = refreshed.IsCompleted ? _delay : default;
    }

    /// <summary>Takes the last page of an update that has been applied.</summary>
    public void OnUpdate(DirectoryUpdate update)
    {
        lock (_lock)
        {
            var isRefresh = _refreshed is not null && update.Refreshed == _lastRefresh;
            _refreshesLeft = isRefresh ? _refreshesLeft : MaxRefreshes;
            _delay = (time.GetTimestamp(), TimeSpan.FromMilliseconds(update.DelayMs));
            if (isRefresh)
            {
                _refreshed!.SetResult();
                _refreshed = null;
            }
        }
    }

    /// <summary>Replaces the services whose changes the server sends without delay.</summary>
    public void Subscribe(IEnumerable<string> services)
    {
        lock (_lock)
        {
            if (_subscribed.SetEquals(services))
                return;

            (var old, _subscribed) = (_subscribed, [.. services]);
            Send(new() { Type = ResourceType.Directory, Subscribe = { _subscribed.Except(old) }, Unsubscribe = { old.Except(services) } });
        }
    }

    private bool IsDelayed() => _delay.Length > TimeSpan.Zero && time.GetElapsedTime(_delay.Since) < _delay.Length + PushMargin;

    /// <summary>Sends in order, without making a connection wait for the server. The stream's reader reports failures.</summary>
    private void Send(DeltaRequest request)
    {
        _sending = SendAsync(_sending);

        async Task SendAsync(Task previous)
        {
            await previous.ConfigureAwait(ConfigureAwaitOptions.ForceYielding);
            await send(request).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }
}
