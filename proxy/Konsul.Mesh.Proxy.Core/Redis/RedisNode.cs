using Konsul.Mesh.Model;
using Konsul.Mesh.Telemetry.Families;
using Microsoft.Extensions.Logging;
using StackExchange.Redis;

namespace Konsul.Mesh.Proxy.Core.Redis;

/// <summary>
/// A circuit breaker for one Redis node. The first timeout or error trips it and releases all waiters. Commands then fail fast until
/// background probes succeed.
/// </summary>
internal sealed class RedisNode : IDisposable
{
    /// <summary>The average interval between probes.</summary>
    private const int PauseMs = 50;

    /// <summary>The maximum number of consecutive successful probes required of a flapping node.</summary>
    private const int MaxProbes = 8;

    /// <summary>
    /// The timeout is split into this many waits, so that a proxy stall (startup, CPU quota) is not taken for a node failure.
    /// </summary>
    private const int TimeoutSlices = 5;

    /// <summary>A node that stays up this long is not flapping.</summary>
    private static readonly TimeSpan Settled = TimeSpan.FromSeconds(5);

    /// <summary>How long a recovered node has a shorter timeout.</summary>
    private static readonly TimeSpan Probation = TimeSpan.FromSeconds(1);
    private readonly string _address;
    private readonly TimeSpan _timeout;
    private readonly Func<string, Task<bool>> _probe;
    private readonly TimeProvider _time;
    private readonly IRandom _random;
    private readonly RedisMetrics _metrics;
    private readonly ILogger _log;
    private readonly CancellationToken _stop;
    private CancellationTokenSource? _open = new();
    private int _probes = 1;
    private long _opened;
    private long _lastLatency;
    private long _fastest;

    /// <param name="timeout">The command timeout.</param>
    /// <param name="probe">Tests a write on the node that owns the given name.</param>
    /// <param name="random">Jitters the probes across proxies.</param>
    public RedisNode(
        string address, TimeSpan timeout, Func<string, Task<bool>> probe, TimeProvider time, IRandom random, RedisMetrics metrics, ILogger log, CancellationToken stop) =>
        (_address, _timeout, _fastest, _probe, _time, _random, _metrics, _log, _stop) = (address, timeout, timeout.Ticks, probe, time, random, metrics, log, stop);

    public bool IsOpen => Volatile.Read(ref _open) is not null;

    /// <summary>Zero before the first command.</summary>
    public TimeSpan LastLatency => TimeSpan.FromTicks(Volatile.Read(ref _lastLatency));

    /// <summary>The larger of a tenth of the timeout and, for distant nodes, four times the best latency; at most the timeout.</summary>
    private TimeSpan ProbationTimeout =>
        TimeSpan.FromTicks(Math.Min(_timeout.Ticks, Math.Max(_timeout.Ticks / 10, 4 * Volatile.Read(ref _fastest))));

    /// <summary>Never throws.</summary>
    /// <param name="name">The key name, which is probed if the command fails.</param>
    /// <returns>Succeeded is false if the node is unavailable, or is slow while on probation.</returns>
    public async ValueTask<(bool Succeeded, T? Result)> ExecuteAsync<T>(string name, Func<Task<T>> command)
    {
        if (Volatile.Read(ref _open) is not { } open)
        {
            return default;
        }

        var asked = ExecuteAsync(open, name, command);
        if (_time.GetElapsedTime(Volatile.Read(ref _opened)) >= Probation)
        {
            return await asked;
        }

        try
        {
            return await asked.WaitAsync(ProbationTimeout, _time, CancellationToken.None);
        }
        catch (TimeoutException)
        {
            return default;
        }
    }

    /// <summary>Probes until the node responds, then admits commands again.</summary>
    public async Task ProbeAsync(string name)
    {
        for (var answered = 0; !_stop.IsCancellationRequested;)
        {
            answered = await _probe(name) ? answered + 1 : 0;
            if (answered >= _probes)
            {
                _log.LogInformation("Redis {Address} is available.", _address);
                Volatile.Write(ref _opened, _time.GetTimestamp());
                Volatile.Write(ref _open, new CancellationTokenSource());
                return;
            }

            await Task.Delay(TimeSpan.FromMilliseconds((PauseMs / 2) + _random.Next(PauseMs)), _time, _stop).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    /// <summary>For a failure that no command has met yet.</summary>
    public void Trip(string name, string reason)
    {
        if (Volatile.Read(ref _open) is { } open)
        {
            Close(open, name, reason);
        }
    }

    /// <summary>Releases all waiters.</summary>
    public void Dispose()
    {
        using var open = Interlocked.Exchange(ref _open, null);
        open?.Cancel();
    }

    public static bool IsFailure(Exception e) => e is RedisException or RedisCommandException or TimeoutException;

    private async Task<(bool Succeeded, T? Result)> ExecuteAsync<T>(CancellationTokenSource open, string name, Func<Task<T>> command)
    {
        var began = _time.GetTimestamp();
        try
        {
            var response = await InTimeAsync(command(), began, open.Token);
            var took = _time.GetElapsedTime(began);
            Volatile.Write(ref _lastLatency, took.Ticks);
            Volatile.Write(ref _fastest, Math.Min(Volatile.Read(ref _fastest), took.Ticks));
            _metrics.Duration.Observe(took.TotalSeconds);
            return (true, response);
        }
        catch (Exception e) when (IsFailure(e) || e is OperationCanceledException or ObjectDisposedException)
        {
            _metrics.Failures.Inc();
            Close(open, name, e.Message);
            if (e is OperationCanceledException)
            {
                // Tripping the breaker releases all waiters. Do not run their continuations on that thread.
                await Task.Yield();
            }

            return default;
        }
    }

    private async Task<T> InTimeAsync<T>(Task<T> response, long asked, CancellationToken letGo)
    {
        // Each timer may fire a few milliseconds early.
        for (var looks = 0; !response.IsCompleted && !letGo.IsCancellationRequested
            && (looks < TimeoutSlices || Math.Round(_time.GetElapsedTime(asked).TotalMilliseconds) < _timeout.TotalMilliseconds); looks++)
        {
            await ((Task)response).WaitAsync(_timeout / TimeoutSlices, _time, letGo).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }

        return await response.WaitAsync(TimeSpan.Zero, _time, letGo);
    }

    private void Close(CancellationTokenSource open, string name, string reason)
    {
        if (Interlocked.CompareExchange(ref _open, null, open) != open || _stop.IsCancellationRequested)
        {
            return;
        }

        // Require more probes of a flapping node, because each relapse delays requests.
        _probes = _time.GetElapsedTime(Volatile.Read(ref _opened)) < Settled ? Math.Min(_probes * 2, MaxProbes) : 1;
        _log.LogWarning("Redis {Address} is unreachable: {Reason}", _address, reason);
        _ = open.CancelAsync();
        _ = ProbeAsync(name);
    }
}
