using System.Collections.Concurrent;
using System.Collections.Immutable;
using Konsul.Mesh.Api.Errors;
using Konsul.Mesh.Hosting.Lifecycle;
using Konsul.Mesh.State.Authority;

namespace Konsul.Mesh.Server.Features.Keys;

/// <summary>
/// This server's key-encryption keys. The replicated state decides which one is in use: the one that opens the active CA root. Servers with
/// a key file exchange keys; keys from a command are never sent, accepted or written. Source errors are <see cref="StartupException"/>s.
/// </summary>
internal sealed class Keyring(IKeySource source) : IAsyncDisposable
{
    private readonly ConcurrentDictionary<string, KeyEncryptionKey> _seen = new();
    private readonly SemaphoreSlim _loading = new(1);
    private readonly CancellationTokenSource _stopping = new();
    private readonly Lock _lock = new();
    private volatile string _error = "";
    private Task _preparing = Task.CompletedTask;

    /// <summary>Raised when a key was loaded for the first time.</summary>
    public event Action? Added;

    public string SourceName => source.Name;

    public bool UsesFile => source is KeyFile;

    /// <summary>The keys last read from the source. A removed key stays usable until the server stops.</summary>
    public ImmutableArray<KeyEncryptionKey> Stored { get; private set; } = [];

    /// <summary>Null until this server has joined its cluster.</summary>
    public PeerKeyLookup? Peers { get; set; }

    public KeyEncryptionKey? Find(string id) => _seen.GetValueOrDefault(id);

    public KeyEncryptionKey? Find(CaTable ca) => _seen.Values.FirstOrDefault(k => k.Opens(ca));

    /// <exception cref="ApiException">503: there is no CA yet, or this server lacks its key.</exception>
    public KeyEncryptionKey InUse(CaTable? ca) => Find(ca ?? throw new ApiException(503, "The CA is not ready yet"))
        ?? throw new ApiException(503, $"This server does not have the key-encryption key in use: add it to {SourceName}");

    public Task ReloadAsync(CancellationToken cancellation) => UpdateAsync(null, cancellation);

    /// <summary>Reads the source again and, if it lacks the key, copies a peer's keys. Null if that does not help.</summary>
    public async Task<KeyEncryptionKey?> AcquireAsync(Func<KeyEncryptionKey, bool> wanted, CancellationToken cancellation)
    {
        await ReloadAsync(cancellation);
        if (UsesFile && !Stored.Any(wanted) && Peers is { } peers
            && await peers(wanted, cancellation) is { IsEmpty: false } keys)
        {
            await AddAsync(keys, cancellation);
        }

        return Stored.FirstOrDefault(wanted);
    }

    /// <summary>The key for a new cluster.</summary>
    public async Task<KeyEncryptionKey> GetOrCreateAsync(CancellationToken cancellation)
    {
        var before = Stored;
        await UpdateAsync(file => file.CreateIfMissing(), cancellation);
        var key = Stored[0];

        // A command that generates a key instead of decrypting one would work until the first restart.
        return UsesFile || before.Any(k => k.Id == key.Id)
            ? key
            : throw new StartupException(ExitCode.BadFile, $"{SourceName} must print the same key every time, but two runs differ");
    }

    public Task AddAsync(IEnumerable<KeyEncryptionKey> keys, CancellationToken cancellation) =>
        UpdateAsync(file => file.Add(keys), cancellation);

    /// <summary>See <see cref="KeyFile.Activate"/>.</summary>
    public Task ActivateAsync(KeyEncryptionKey key, CancellationToken cancellation) =>
        UsesFile ? UpdateAsync(file => file.Activate(key), cancellation) : Task.CompletedTask;

    /// <summary>Starts to acquire a key. It runs in the background, because a command may take longer than an RPC may.</summary>
    public KeyReport Prepare(string id)
    {
        lock (_lock)
        {
            if (!_stopping.IsCancellationRequested)
                _preparing = PrepareAsync(_preparing, id);
            return Report();
        }
    }

    public KeyReport Report()
    {
        lock (_lock)
        {
            var loading = !_preparing.IsCompleted;
            return new KeyReport(UsesFile ? "file" : "command", [.. Stored.Select(k => k.Id)], loading, _error);
        }
    }

    public async ValueTask DisposeAsync()
    {
        await _stopping.CancelAsync();
        Task preparing;
        lock (_lock)
            preparing = _preparing;
        await preparing;
        _stopping.Dispose();
        _loading.Dispose();
    }

    /// <summary>Never fails: <see cref="Report"/> has the outcome.</summary>
    private async Task PrepareAsync(Task previous, string id)
    {
        await previous.ConfigureAwait(ConfigureAwaitOptions.ForceYielding);
        Task acquiring = AcquireAsync(k => k.Id == id, _stopping.Token);
        await acquiring.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }

    private async Task UpdateAsync(Action<KeyFile>? change, CancellationToken cancellation)
    {
        var added = false;
        await _loading.WaitAsync(cancellation);
        try
        {
            if (source is KeyFile file)
                change?.Invoke(file);
            var keys = await source.LoadAsync(cancellation);
            foreach (var key in keys)
                added |= _seen.TryAdd(key.Id, key);
            (Stored, _error) = (keys, "");
        }
        catch (StartupException e)
        {
            _error = e.Message;
            throw;
        }
        finally
        {
            _loading.Release();
        }

        if (added)
            Added?.Invoke();
    }
}
