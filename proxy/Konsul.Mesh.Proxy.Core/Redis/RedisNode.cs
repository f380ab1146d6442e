using Konsul.Mesh.Model;
using Konsul.Mesh.Telemetry.Families;
using Microsoft.Extensions.Logging;
using StackExchange.Redis;

namespace Konsul.Mesh.Proxy.Core.Redis;

/// <summary>
/// The way to one node of Redis. The first question that it does not answer in time, or refuses, closes it: whoever waits then is let go, and nobody waits
/// from then on, while one probe after the other asks whether it is back.
/// </summary>
internal sealed class RedisNode : IDisposable
{
    /// <summary>Between two probes, on average.</summary>
    private const int PauseMs = 50;

    /// <summary>Probes in a row that a node must answer which closes its way again and again.</summary>
    private const int MostProbes = 8;

    /// <summary>At an answer within its time: a proxy that was held up itself, by its start or a CPU quota, finds it at the next one and takes no node for gone.</summary>
    private const int Looks = 5;

    /// <summary>One that was there for so long has not come and gone.</summary>
    private static readonly TimeSpan Settled = TimeSpan.FromSeconds(5);

    /// <summary>For so long after it came back nobody waits much for it.</summary>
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
    private long _lastAnswer;
    private long _fastest;

    /// <param name="address">For the log.</param>
    /// <param name="timeout">How long an answer may take.</param>
    /// <param name="probe">Asks whether it takes a write to where the given name is kept.</param>
    /// <param name="time">The clock.</param>
    /// <param name="random">Keeps proxies from asking all at once.</param>
    /// <param name="metrics">What is counted.</param>
    /// <param name="log">Told of each change.</param>
    /// <param name="stop">Ends it.</param>
    public RedisNode(
        string address, TimeSpan timeout, Func<string, Task<bool>> probe, TimeProvider time, IRandom random, RedisMetrics metrics, ILogger log, CancellationToken stop) =>
        (_address, _timeout, _fastest, _probe, _time, _random, _metrics, _log, _stop) = (address, timeout, timeout.Ticks, probe, time, random, metrics, log, stop);

    public bool IsOpen => Volatile.Read(ref _open) is not null;

    /// <summary>How long it took; zero before the first.</summary>
    public TimeSpan LastLatency => TimeSpan.FromTicks(Volatile.Read(ref _lastAnswer));

    /// <summary>A tenth of the usual is enough for one that is near, four times its best for one that is far away.</summary>
    private TimeSpan ProbationTimeout =>
        TimeSpan.FromTicks(Math.Min(_timeout.Ticks, Math.Max(_timeout.Ticks / 10, 4 * Volatile.Read(ref _fastest))));

    /// <summary>Never throws.</summary>
    /// <param name="name">What it is about.</param>
    /// <param name="command">Asks.</param>
    /// <returns>Not succeeded: it is out of reach now, or was already, or is just back and slow.</returns>
    public async ValueTask<(bool Succeeded, T? Result)> ExecuteAsync<T>(string name, Func<Task<T>> command)
    {
        if (Volatile.Read(ref _open) is not { } open)
        {
            return default;
        }

        var asked = ExecuteAsync(open, name, command);
        if (_time.GetElapsedTime(Volatile.Read(ref _opened)) >= Probation)
        {
            return await asked.ConfigureAwait(false);
        }

        try
        {
            return await asked.WaitAsync(ProbationTimeout, _time, CancellationToken.None).ConfigureAwait(false);
        }
        catch (TimeoutException)
        {
            return default;
        }
    }

    /// <summary>Asks until it answers, and opens the way then.</summary>
    public async Task ProbeAsync(string name)
    {
        for (var answered = 0; !_stop.IsCancellationRequested;)
        {
            answered = await _probe(name).ConfigureAwait(false) ? answered + 1 : 0;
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

    /// <summary>Lets go who waits.</summary>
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
            var response = await InTimeAsync(command(), began, open.Token).ConfigureAwait(false);
            var took = _time.GetElapsedTime(began);
            Volatile.Write(ref _lastAnswer, took.Ticks);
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
                // Who closes the way lets all go, and must not do for each what comes next.
                await Task.Yield();
            }

            return default;
        }
    }

    private async Task<T> InTimeAsync<T>(Task<T> response, long asked, CancellationToken letGo)
    {
        // Timers ring a few milliseconds early, each.
        for (var looks = 0; !response.IsCompleted && !letGo.IsCancellationRequested
            && (looks < Looks || Math.Round(_time.GetElapsedTime(asked).TotalMilliseconds) < _timeout.TotalMilliseconds); looks++)
        {
            await ((Task)response).WaitAsync(_timeout / Looks, _time, letGo).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }

        return await response.WaitAsync(TimeSpan.Zero, _time, letGo).ConfigureAwait(false);
    }

    private void Close(CancellationTokenSource open, string name, string reason)
    {
        if (Interlocked.CompareExchange(ref _open, null, open) != open || _stop.IsCancellationRequested)
        {
            return;
        }

        // One that answers now and then would else make somebody wait each time.
        _probes = _time.GetElapsedTime(Volatile.Read(ref _opened)) < Settled ? Math.Min(_probes * 2, MostProbes) : 1;
        _log.LogWarning("Redis {Address} is unreachable: {Reason}", _address, reason);
        _ = open.CancelAsync();
        _ = ProbeAsync(name);
    }
}
