using System.Collections.Concurrent;
using System.Diagnostics.CodeAnalysis;
using System.Net;
using Konsul.Mesh.Model.Chains;
using Konsul.Mesh.Model.Snapshots;
using Konsul.Mesh.Wire.Directories;
using Konsul.Mesh.Wire.V1;
using Microsoft.Extensions.Logging;

namespace Konsul.Mesh.Wire.Streaming;

/// <summary>Loads services from the directory and subscribes to them. It needs no server.</summary>
[SuppressMessage("Design", "CA1001", Justification = "The semaphore never creates a wait handle.")]
public sealed class ServiceLoader : IServiceLoader
{
    private const int MaxLoadedKeys = 1024;

    private readonly DiscoverySession _session;
    private readonly DiscoveryClientOptions _options;
    private readonly ILogger _log;
    private readonly Action _applied;
    private readonly SemaphoreSlim _sessionLock = new(1);
    private readonly ConcurrentQueue<string> _requested = new();

    /// <summary>A direct-mapped cache of the keys whose services are loaded, which saves most connections the search.</summary>
    private volatile LoadedKeys? _loadedKeys;
    private volatile DirectoryLink? _link;

    internal ServiceLoader(DiscoverySession session, DiscoveryClientOptions options, ILogger log, Action applied) =>
        (_session, _options, _log, _applied) = (session, options, log, applied);

    public ValueTask<bool> LoadAsync(IPAddress address) => LoadAsync(DirectoryKey.Of(address));

    public ValueTask<bool> LoadAsync(string host) => LoadAsync(DirectoryKey.Of(ServiceHostAlias.Of(host)?.Local ?? host));

    /// <summary>Loads services by qualified name, ignoring those that are not in the directory.</summary>
    /// <returns>False if one of them is invalid.</returns>
    public async Task<bool> LoadServicesAsync(IReadOnlyCollection<string> services)
    {
        foreach (var service in services)
            _requested.Enqueue(service);

        // The caller may be on an event loop.
        await _sessionLock.WaitAsync().ConfigureAwait(ConfigureAwaitOptions.ForceYielding);
        try
        {
            await LoadRequestedAsync();
            var current = _session.Current;
            return services.All(service => current.Directory?.Find(service) is null || IsUsable(current, service));
        }
        finally
        {
            _sessionLock.Release();
        }
    }

    /// <summary>Runs a change of the session while no service is being loaded.</summary>
    internal async Task<T> ExclusiveAsync<T>(Func<Task<T>> change)
    {
        await _sessionLock.WaitAsync();
        try
        {
            return await change();
        }
        finally
        {
            _sessionLock.Release();
        }
    }

    /// <summary>Takes every handled response, within <see cref="ExclusiveAsync"/>.</summary>
    internal void OnResponse(DeltaResponse response, Func<DeltaRequest, Task> send)
    {
        if (response.Directory is { Complete: true } update)
            (_link ??= new DirectoryLink(send, _options.Time)).OnUpdate(update);

        _link?.Subscribe(_session.Current.Loaded.Keys);
    }

    /// <summary>Completes when the subscriptions to the loaded services have been written to the stream.</summary>
    internal Task FlushAsync() => _link?.Sent ?? Task.CompletedTask;

    internal void OnDisconnected() => _link = null;

    private static bool IsUsable(ProxyConfiguration configuration, string service) =>
        configuration.Called.Contains(service) && configuration.Loaded[service].IsUsable;

    private ValueTask<bool> LoadAsync(uint key)
    {
        var current = _session.Current;
        if (current.Snapshot.Version == 0)
            return new(LoadAfterStartAsync(key));
        if (current.Directory is not { } directory)
            return new(true);

        var cache = _loadedKeys is { } known && known.Directory == directory ? known : _loadedKeys = new LoadedKeys(directory);
        ref var slot = ref cache.Slots[key % MaxLoadedKeys];
        if (slot == key && key != 0)
            return new(true);

        var services = directory.ServicesWith(key);
        if (services.Length > 0 && AreUsable(current, services))
        {
            slot = key;
            return new(true);
        }

        return _link is { } link && link.MayBeStale(key, services.Length > 0) ? new(RefreshAndLoadAsync(link, key))
            : services.Length > 0 ? new(LoadServicesAsync(services))
            : new(true);

        // The directory advances just before its snapshot is applied.
        static bool AreUsable(ProxyConfiguration configuration, string[] names) => names.All(name =>
            IsUsable(configuration, name) && configuration.Loaded[name].Version == configuration.Directory!.Find(name)!.Version);
    }

    /// <summary>Listeners accept connections while the first snapshot is still being applied.</summary>
    private async Task<bool> LoadAfterStartAsync(uint key)
    {
        var current = await ExclusiveAsync(() => Task.FromResult(_session.Current));
        return await LoadServicesAsync(current.Directory?.ServicesWith(key) ?? []);
    }

    private async Task<bool> RefreshAndLoadAsync(DirectoryLink link, uint key)
    {
        await link.RefreshAsync();
        if (_session.Current.Directory?.ServicesWith(key) is [_, ..] services)
            return await LoadServicesAsync(services);

        link.MarkUnknown(key);
        return true;
    }

    /// <summary>One snapshot serves all connections that are waiting.</summary>
    private async Task LoadRequestedAsync()
    {
        var current = _session.Current;
        var called = current.Called;
        while (_requested.TryDequeue(out var service))
            called = current.Directory?.Find(service) is null ? called : called.Add(service);

        var next = (current with { Called = called }).Assemble(current);
        if (!ReferenceEquals(next.Snapshot, current.Snapshot) && await _options.Apply(next.Snapshot) is { } refusal)
        {
            _log.LogError("Cannot load a service from the directory: {Reason}", refusal);
            return;
        }

        foreach (var (_, invalid) in next.Loaded.Where(s => s.Value.Error is not null && !current.Loaded.ContainsKey(s.Key)))
            _log.LogError("Cannot load a service from the directory: {Reason}", invalid.Error);

        _session.Current = next;
        _link?.Subscribe(next.Loaded.Keys);
        _applied();
    }

    private sealed class LoadedKeys(ServiceDirectory directory)
    {
        public ServiceDirectory Directory => directory;

        public uint[] Slots { get; } = new uint[MaxLoadedKeys];
    }
}
