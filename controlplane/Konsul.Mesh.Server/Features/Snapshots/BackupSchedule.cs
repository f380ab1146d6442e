using System.Globalization;
using Konsul.Mesh.Api.Replication;
using Konsul.Mesh.Server.Configuration;
using Konsul.Mesh.Server.Scheduling;
using Konsul.Mesh.Telemetry.Conditions;
using Microsoft.Extensions.Logging;

namespace Konsul.Mesh.Server.Features.Snapshots;

/// <summary>
/// Saves snapshots at an interval. The schedule starts from the newest file, so restarts neither skip nor add one, and then ignores the
/// wall clock. Each server has its own file names and may share a folder with others.
/// </summary>
internal sealed class BackupSchedule : IAsyncDisposable
{
    private const string TimeFormat = "yyyyMMdd'T'HHmmss'Z'";

    private readonly BackupSettings _settings;
    private readonly ReplicatedState _state;
    private readonly TimeProvider _time;
    private readonly ILogger _log;
    private readonly PeriodicTask _task;
    private readonly Condition _saving;
    private readonly BackupMetrics _metrics;
    private readonly string _prefix;
    private readonly BackupRetention _retention;
    private (long From, TimeSpan Wait)? _due;

    public BackupSchedule(
        BackupSettings settings, string dataDirectory, string datacenter, ReplicatedState state,
        BackupMetrics metrics, TimeProvider time, ILogger<BackupSchedule> log)
    {
        (_settings, _state, _time, _log, _prefix) = (settings, state, time, log, $"{datacenter}-{state.NodeName}-");
        _task = new PeriodicTask("Failed to save a scheduled snapshot", SaveWhenDueAsync, TimeSpan.FromSeconds(1), time, log);
        _saving = new Condition(log, "backup", "Make `--backup-dir` writable, or free space on its disk. It is tried again every minute.");
        _metrics = metrics;
        _retention = new BackupRetention(dataDirectory, settings.Directory ?? "", settings.Retain, log);
    }

    public void Start()
    {
        if (_settings.Directory is not null)
            _task.Start();
    }

    public ValueTask DisposeAsync() => _task.DisposeAsync();

    /// <summary>An emptied secondary datacenter keeps its cluster ID, so an index that falls also marks a new cluster.</summary>
    private static IEnumerable<string> NewestPerCluster(IEnumerable<string> oldestFirst)
    {
        var all = oldestFirst.Select(path => (File: new FileInfo(path), Origin: StateArchive.ReadOrigin(path)))
            .Where(s => s.File.Exists).ToList();
        return all.Where((s, i) => i == all.Count - 1
                || all[i + 1].Origin.Cluster != s.Origin.Cluster || all[i + 1].Origin.Index < s.Origin.Index)
            .Select(s => $"{s.File} ({s.File.Length} bytes, index {s.Origin.Index}, cluster {s.Origin.Cluster ?? "unknown"})");
    }

    private async Task SaveWhenDueAsync(CancellationToken cancellation)
    {
        var due = _due ??= (_time.GetTimestamp(), Resume());
        if (_time.GetElapsedTime(due.From) < due.Wait)
            return;

        // Without a quorum, copies of one stale state would replace the good snapshots.
        await _state.BarrierAsync(cancellation);
        var (started, now, cluster) = (_time.GetTimestamp(), _time.GetUtcNow(), _state.View.Ca!.ClusterId);
        var path = Path.Combine(_settings.Directory!, $"{_prefix}{now.ToString(TimeFormat, CultureInfo.InvariantCulture)}.snap");

        // The clock was set back; the next second has another name.
        if (File.Exists(path))
            return;
        try
        {
            Directory.CreateDirectory(_settings.Directory!);
            await SnapshotFiles.SaveAsync(_state, path, cancellation);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            // The message names a new file each time, and a full disk is not worth filling every second.
            _log.LogError("Failed to save the snapshot {Path}: {Reason}", path, e.Message);
            _saving.Set($"The last scheduled snapshot was not saved: {e.Message}");
            await Task.Delay(TimeSpan.FromMinutes(1), _time, cancellation);
            return;
        }

        _saving.Clear();
        _log.LogInformation("Saved the snapshot {Path}", path);
        (_due, _metrics.LastSuccess) = ((started, _settings.Interval), now.ToUnixTimeSeconds());
        _retention.Add(cluster, path);
    }

    /// <returns>The time until the first snapshot is due.</returns>
    private TimeSpan Resume()
    {
        var (saved, now) = (Saved(), _time.GetUtcNow());
        if (saved.FindAll(s => !_retention.Owns(_state.View.Ca!.ClusterId, s.Path)) is [_, ..] others)
        {
            _log.LogWarning(
                "{Count} snapshots of another data directory, cluster or release are exempt from --backup-retain; "
                + "the newest of each cluster: {Files}",
                others.Count, string.Join(", ", NewestPerCluster(others.OrderBy(s => s.At).Select(s => s.Path))));
        }

        // A file from the future, after the clock was set back, must not suspend the schedule.
        var newest = saved.Select(s => s.At).Where(at => at <= now).DefaultIfEmpty(DateTimeOffset.UnixEpoch).Max();
        _metrics.LastSuccess = newest.ToUnixTimeSeconds();
        return newest + _settings.Interval - now;
    }

    private List<(string Path, DateTimeOffset At)> Saved()
    {
        Directory.CreateDirectory(_settings.Directory!);
        return
        [
            .. from path in Directory.EnumerateFiles(_settings.Directory!, $"{_prefix}*.snap")
               let at = DateTimeOffset.TryParseExact(
                   Path.GetFileNameWithoutExtension(path)[_prefix.Length..],
                   TimeFormat, null, DateTimeStyles.AssumeUniversal, out var parsed)
                   ? parsed
                   : default
               where at != default
               select (path, at),
        ];
    }
}
