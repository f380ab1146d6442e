using System.Collections.Concurrent;
using System.Runtime.Versioning;
using System.Text.Json;
using Konsul.Mesh.Hosting.Admin;
using Konsul.Mesh.Hosting.Lifecycle;
using Konsul.Mesh.Model;
using Konsul.Mesh.Model.Snapshots;
using Konsul.Mesh.Proxy.Sidecar.Options;
using Konsul.Mesh.Wire.Streaming;
using Microsoft.Extensions.Logging;

namespace Konsul.Mesh.Proxy.Sidecar.Secrets;

/// <summary>Runs --secrets-dir (docs/guides/secret-delivery.md): its lock, its loops and its readiness conditions.</summary>
[UnsupportedOSPlatform("windows")]
internal sealed class SecretDelivery : IDisposable
{
    /// <summary>Keeps the backoff under 2 s while the app waits for its first secrets.</summary>
    private const int MaxStartupDoublings = 5;

    /// <summary>Between two queries, so that a burst of writes costs few responses.</summary>
    private static readonly TimeSpan QueryInterval = TimeSpan.FromMilliseconds(100);

    /// <summary>How long a restarted proxy waits for current secrets before the files of its last run make it ready.</summary>
    private static readonly TimeSpan RestartGrace = TimeSpan.FromSeconds(3);

    private readonly SecretOptions _options;
    private readonly TimeProvider _time;
    private readonly ILogger _log;
    private readonly SecretDirectory _directory;
    private readonly ReadinessCondition _secrets;
    private readonly Dictionary<string, ReadinessCondition> _databases;
    private readonly Lock _lock = new();
    private readonly ConcurrentDictionary<string, SettingError> _errors = new();

    /// <summary>The contents of <see cref="MarkerPath"/> after a complete delivery with these options.</summary>
    private readonly string _marker;

    private readonly ITimer? _grace;
    private int _undelivered;

    /// <param name="service">Whose secrets these are.</param>
    /// <param name="isHotRestart">The previous process keeps the files current until this one takes over.</param>
    /// <exception cref="StartupException">The directory cannot be written (65).</exception>
    public SecretDelivery(SecretOptions options, string service, bool isHotRestart, Readiness readiness, TimeProvider time, ILogger log)
    {
        (_options, _time, _log) = (options, time, log);
        var files = new SecretFiles(options.Directory, options.FileMode);
        _directory = new SecretDirectory(files, [.. options.DatabaseRoles.Select(DatabaseLease.PathOf)], time, log);
        _secrets = readiness.Add("secrets", "no secrets delivered yet");
        _databases = options.DatabaseRoles.ToDictionary(role => role, role => readiness.Add($"database {role}", "no credentials yet"));
        _undelivered = 1 + _databases.Count;
        _marker = $"{service}\n{string.Join(',', options.Prefixes)}\n{string.Join(',', options.DatabaseRoles)}\n";
        try
        {
            files.CreateRoot();
            if (!File.Exists(MarkerPath) || File.ReadAllText(MarkerPath) != _marker)
                File.Delete(MarkerPath);
            else if (isHotRestart)
                AcceptExistingFiles();
            else
                _grace = time.CreateTimer(_ => AcceptExistingFiles(), null, RestartGrace, Timeout.InfiniteTimeSpan);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            throw new StartupException(ExitCode.BadFile, $"--secrets-dir {options.Directory}: {e.Message.TrimEnd('.')}", e);
        }
    }

    public IEnumerable<SettingError> Errors => _errors.Values;

    private string MarkerPath => Path.Join(_options.Directory, "..delivered");

    /// <summary>Runs until cancelled, and leaves the files in place.</summary>
    public async Task RunAsync(SecretClient client, CancellationToken cancellation)
    {
        using var exclusive = await LockAsync(cancellation);
        List<Task> loops = [WatchAsync(client, cancellation), .. _databases.Keys.Select(role => LeaseAsync(role, client, cancellation))];
        loops.Add(PruneAsync(cancellation));
        var first = await Task.WhenAny(loops);
        if (!cancellation.IsCancellationRequested)
            await first;
        await Task.WhenAll(loops).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        _directory.Prune(TimeSpan.Zero);
    }

    public void Dispose() => _grace?.Dispose();

    private void AcceptExistingFiles()
    {
        lock (_lock)
        {
            foreach (var condition in _databases.Values.Append(_secrets))
                condition.Met();
        }
    }

    /// <summary>Two writers would undo each other's changes. In a hot restart, the previous process unlocks when it drains.</summary>
    private async Task<FileStream> LockAsync(CancellationToken cancellation)
    {
        var options = new FileStreamOptions
        {
            Mode = FileMode.OpenOrCreate,
            Access = FileAccess.Write,
            Share = FileShare.None,
            UnixCreateMode = UnixFileMode.UserRead | UnixFileMode.UserWrite,
        };
        for (var failures = 0; ; failures++)
        {
            try
            {
                return new FileStream(Path.Join(_options.Directory, "..lock"), options);
            }
            catch (Exception e) when (e is IOException or UnauthorizedAccessException)
            {
                // A warning after about 10 s, which a hot restart does not reach, and then every minute.
                var level = failures % 600 == 100 ? LogLevel.Warning : LogLevel.Trace;
                Failed(_secrets, level, $"cannot lock --secrets-dir, which only one proxy may use: {e.Message}");
            }

            await Task.Delay(QueryInterval, _time, cancellation);
        }
    }

    private Task WatchAsync(SecretClient client, CancellationToken cancellation)
    {
        string? index = null;
        var tokenReplaced = Task.CompletedTask;
        var mustRescan = true;
        return RepeatAsync(_secrets, client, async failures =>
        {
            if (failures > 0 || tokenReplaced.IsCompleted)
                (index, tokenReplaced) = (null, client.TokenReplaced);
            if (await client.WatchAsync(_options.Prefixes, index, tokenReplaced, cancellation) is not var (body, next))
                return null;
            using (body)
            {
                var secrets = new Dictionary<string, JsonElement>();
                foreach (var secret in body.RootElement.EnumerateArray())
                    secrets[secret.GetProperty("Path").GetString() ?? ""] = secret.GetProperty("Data");

                // A query that timed out is the occasion to restore files that someone has deleted.
                if (mustRescan || next == index)
                    _directory.Rescan();
                mustRescan = false;
                _directory.Sync(secrets);
            }

            index = next;
            return QueryInterval;
        }, cancellation);
    }

    private Task LeaseAsync(string role, SecretClient client, CancellationToken cancellation)
    {
        var lease = new DatabaseLease(role, (target, body, failures) => client.SendAsync(target, body, failures, cancellation), data =>
        {
            _directory.Write(DatabaseLease.PathOf(role), data);
            _log.LogInformation("Delivered new credentials for database role {Role}.", role);
        });
        return RepeatAsync(_databases[role], client, async failures => await lease.RefreshAsync(failures), cancellation);
    }

    private async Task PruneAsync(CancellationToken cancellation)
    {
        while (true)
        {
            await Task.Delay(SecretDirectory.RevisionGrace, _time, cancellation);
            _directory.Prune(SecretDirectory.RevisionGrace);
        }
    }

    /// <param name="step">Gets the number of consecutive failures. Returns the pause after a delivery, or null to run again.</param>
    private async Task RepeatAsync(
        ReadinessCondition condition, SecretClient client, Func<int, Task<TimeSpan?>> step, CancellationToken cancellation)
    {
        var isFirst = true;
        for (var failures = 0; !cancellation.IsCancellationRequested;)
        {
            var tokenReplaced = client.TokenReplaced;
            try
            {
                var pause = await step(failures);
                _errors.TryRemove(condition.Name, out _);
                if (pause is not null && isFirst)
                    Delivered(condition);
                (isFirst, failures) = (isFirst && pause is null, 0);
                await Task.Delay(pause ?? QueryInterval, _time, cancellation);
                continue;
            }
            catch (Exception e) when (e is HttpRequestException or IOException or UnauthorizedAccessException)
            {
                Failed(condition, BackoffPolicy.LevelOf(++failures), e.Message);
            }
            catch (Exception e) when (e is InvalidOperationException or KeyNotFoundException or FormatException)
            {
                Failed(condition, BackoffPolicy.LevelOf(++failures), "the server's response has an unexpected format");
            }

            var backoff = BackoffPolicy.Delay(isFirst ? Math.Min(failures, MaxStartupDoublings) : failures, SystemRandom.Instance);
            await tokenReplaced.WaitAsync(backoff, _time, cancellation).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    private void Delivered(ReadinessCondition condition)
    {
        lock (_lock)
        {
            try
            {
                if (--_undelivered == 0)
                    File.WriteAllText(MarkerPath, _marker);
            }
            catch (Exception e) when (e is IOException or UnauthorizedAccessException)
            {
                _log.LogWarning("Cannot record the delivery, so the next start needs a server: {Reason}", e.Message);
            }

            condition.Met();
        }
    }

    /// <summary>A proxy that was ready stays ready: the app has its files.</summary>
    private void Failed(ReadinessCondition condition, LogLevel level, string reason)
    {
        _log.Log(level, "Cannot deliver {What}: {Reason}", condition.Name, reason);

        // The reason may name secrets, which service:read does not reveal.
        _errors[condition.Name] = new SettingError(SettingError.Secrets, "--secrets-dir", "The last delivery failed.");
        lock (_lock)
        {
            if (!condition.IsMet)
                condition.NotMet(reason);
        }
    }
}
