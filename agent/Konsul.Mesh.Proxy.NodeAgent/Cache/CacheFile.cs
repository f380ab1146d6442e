using System.Text.Json;
using System.Text.Json.Serialization;
using Konsul.Mesh.Net;
using Konsul.Mesh.Proxy.Control;
using Konsul.Mesh.Proxy.NodeAgent.Servers;
using Konsul.Mesh.Proxy.NodeAgent.Storage;
using Konsul.Mesh.Telemetry.Conditions;
using Microsoft.Extensions.Logging;

namespace Konsul.Mesh.Proxy.NodeAgent.Cache;

/// <summary>Saves the cache, so that an agent can restart without servers. A damaged file only costs the cache.</summary>
internal sealed partial class CacheFile(string directory, WatchCache cache, ServerClient servers, TimeProvider time, ILogger log)
{
    private const int Format = 1;

    private static readonly TimeSpan RestoredLifetime = TimeSpan.FromMinutes(5);

    private readonly string _path = Path.Combine(directory, "cache.json");
    private readonly Lock _saving = new();
    private readonly Condition _failing = new(log, "cache", ServerTrust.CacheFix);
    private bool _isUnsaved;
    private (long All, long OfAccess) _saved;

    public void Load()
    {
        try
        {
            using var stream = File.Exists(_path) ? File.OpenRead(_path) : null;
            if (stream is not null && JsonSerializer.Deserialize(stream, CacheJson.Default.Content) is { Version: Format } file)
            {
                servers.Index = file.Index;
                cache.Restore(file.Entries.OfType<SavedEntry>());
            }
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or JsonException)
        {
            log.LogWarning("Ignoring the cache in {Path}: {Reason}", _path, e.Message);
        }
    }

    /// <summary>Saves at every interval, and sooner when the servers go away or permissions change.</summary>
    public async Task RunAsync(TimeSpan interval, CancellationToken cancellation)
    {
        for (long? last = null, onlineSince = null; ;)
        {
            await Signal.WaitAsync([servers.Changed.Next], TimeSpan.FromSeconds(1), time, cancellation);
            onlineSince = servers.IsOnline ? onlineSince ?? time.GetTimestamp() : null;
            if (onlineSince is { } since && time.GetElapsedTime(since) >= RestoredLifetime)
                cache.DropUnwatched();
            var isDue = last is null || time.GetElapsedTime(last.Value) >= interval;
            if ((isDue || _isUnsaved || !servers.IsOnline || cache.Changes.OfAccess != _saved.OfAccess) && Save())
                last = time.GetTimestamp();
        }
    }

    /// <returns>False if nothing has changed.</returns>
    public bool Save()
    {
        lock (_saving)
        {
            if (cache.Changes == _saved && !_isUnsaved)
                return false;
            _saved = cache.Changes;
            try
            {
                var content = new Content(Format, servers.Index, cache.Snapshot(_ => true));
                PrivateFiles.Replace(_path, file =>
                {
                    using var json = new Utf8JsonWriter(new SegmentWriter(file.Write));
                    JsonSerializer.Serialize(json, content, CacheJson.Default.Content);
                });
                _isUnsaved = false;
                _failing.Clear();
            }
            catch (Exception e) when (e is IOException or UnauthorizedAccessException)
            {
                log.Log(_isUnsaved ? LogLevel.Debug : LogLevel.Warning, "Cannot save the cache to {Path}: {Reason}", _path, e.Message);
                _isUnsaved = true;
                _failing.Set($"Cannot save the cache to {_path}: {e.Message}");
            }

            return true;
        }
    }

    private sealed record Content(int Version, ulong Index, List<SavedEntry> Entries);

    [JsonSourceGenerationOptions(RespectNullableAnnotations = true, RespectRequiredConstructorParameters = true)]
    [JsonSerializable(typeof(Content))]
    private sealed partial class CacheJson : JsonSerializerContext;
}

internal sealed record SavedEntry(string Owner, string Target, BufferedResponse Response, DateTimeOffset ValidAt, bool IsPinned);
