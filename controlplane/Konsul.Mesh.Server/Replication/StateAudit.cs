using System.Collections.Immutable;
using Konsul.Mesh.Log;
using Konsul.Mesh.Raft.Host.Audit;
using Konsul.Mesh.Server.Scheduling;
using Konsul.Mesh.Telemetry.Families;
using Microsoft.Extensions.Logging;

namespace Konsul.Mesh.Server.Replication;

/// <summary>
/// Compares state digests with the other servers every few seconds. A server that differs from the majority at the same index fences itself
/// permanently. Without a majority, the disagreement is reported for an operator to resolve.
/// </summary>
internal sealed class StateAudit : IAsyncDisposable
{
    /// <summary>The audit interval. It is longer on etcd, where each audit is a write.</summary>
    public static readonly TimeSpan Every = TimeSpan.FromSeconds(2);

    public static readonly TimeSpan EveryInEtcd = TimeSpan.FromSeconds(10);

    private readonly CancellationTokenSource _stopping = new();
    private readonly IAuditedLog _log;
    private readonly string _dataDirectory;
    private readonly Action _withdraw;
    private readonly TimeSpan _every;
    private readonly TimeProvider _time;
    private readonly ILogger _logger;
    private readonly IDisposable _observed;
    private Task _loop = Task.CompletedTask;
    private volatile DivergenceResult _verdict = DivergenceResult.Unknown;

    /// <param name="dataDirectory">Holds the fence file for the next start.</param>
    /// <param name="withdraw">Called to stop serving when this server's state has diverged.</param>
    /// <param name="every">The audit interval.</param>
    public StateAudit(
        IAuditedLog log, string dataDirectory, Action withdraw, TimeSpan every, LogMetrics metrics, TimeProvider time, ILogger<StateAudit> logger)
    {
        (_log, _dataDirectory, _withdraw, _every, _time, _logger) = (log, dataDirectory, withdraw, every, time, logger);
        _observed = metrics.ObserveAudit(() => (_verdict.Agreed, _verdict.Diverged.Count, _verdict.Disputed.Count));
    }

    /// <summary>IDs of diverged or disputed servers, possibly including this one.</summary>
    public ImmutableSortedSet<string> Distrusted => _verdict.Diverged.Union(_verdict.Disputed);

    public void Start() => _loop = Task.Run(RunAsync);

    public async ValueTask DisposeAsync()
    {
        _observed.Dispose();
        await _stopping.CancelAsync();
        await _loop;
        _stopping.Dispose();
    }

    /// <summary>The first audit runs immediately for JIT warm-up, before clients depend on this server as the leader.</summary>
    private async Task RunAsync()
    {
        while (!_stopping.IsCancellationRequested)
        {
            try
            {
                await AuditOnceAsync();
            }
            catch (Exception e) when (_stopping.IsCancellationRequested || e is LogStoppedException)
            {
                // Shutting down.
                return;
            }
            catch (Exception e)
            {
                // Keep auditing after a failure.
                _logger.LogError(e, "Failed to compare state digests with the other servers");
            }

            await Task.Delay(_time.UntilNextRound(_every), _time, _stopping.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    private async Task AuditOnceAsync()
    {
        var own = await _log.ReportAsync(_stopping.Token);
        var others = await _log.ExchangeAsync(own, _stopping.Token);
        var verdict = DivergenceDetector.Compare([own, .. others], own.Form, _log.Voters);
        LogVerdict(verdict);
        _verdict = Remembered(verdict);
        if (verdict.Diverged.Contains(own.Server))
            await FenceAsync(own.Server, verdict.Agreed);
    }

    /// <summary>A diverged server that stops reporting stays diverged until it matches again or leaves the cluster.</summary>
    private DivergenceResult Remembered(DivergenceResult verdict) =>
        verdict with { Diverged = [.. _verdict.Diverged.Where(_log.IsMember).Except(verdict.Equal).Union(verdict.Diverged)] };

    private void LogVerdict(DivergenceResult verdict)
    {
        var before = _verdict;
        foreach (var server in verdict.Diverged.Except(before.Diverged))
            _logger.LogCritical(
                "The state of server {Server} diverged from the majority at or before entry {Index}", server, verdict.Agreed);
        if (!verdict.Disputed.IsEmpty && !verdict.Disputed.SetEquals(before.Disputed))
            _logger.LogCritical(
                "Servers {Servers} have different states at the same entry, and no majority agrees on one",
                string.Join(", ", verdict.Disputed));
    }

    /// <summary>
    /// Stops serving clients, then waits 1.5 audit intervals so that the other servers detect and report the divergence too.
    /// </summary>
    private async Task FenceAsync(string server, ulong index)
    {
        _withdraw();
        await Task.Delay(1.5 * _every, _time, _stopping.Token);
        var reason =
            $"Server {server} is fenced and has stopped serving: its state diverged from the majority at or before entry {index}. "
            + $"Delete {_dataDirectory} and restart it to rejoin as a new server.";
        try
        {
            FenceFile.Write(_dataDirectory, reason);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            _logger.LogError("Failed to write the fence file: {Reason}", e.Message);
        }

        _log.Fence(reason);
    }
}
