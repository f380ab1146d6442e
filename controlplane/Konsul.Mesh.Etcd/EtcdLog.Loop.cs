using Konsul.Mesh.Log;
using Microsoft.Extensions.Logging;

namespace Konsul.Mesh.Etcd;

/// <summary>The owner loop: it alone touches the replica, the queues and the flags below.</summary>
public sealed partial class EtcdLog
{
    private static readonly TimeSpan SweepEvery = TimeSpan.FromMilliseconds(500);

    private readonly List<Task> _running = [];
    private bool _closing;

    private void Start()
    {
        _ = RunAsync();
        foreach (var run in new Func<CancellationToken, Task>[] { _session.RunAsync, WatchAsync, CheckAsync })
        {
            _running.Add(Task.Run(() => GuardAsync(run)));
        }
    }

    private async Task RunAsync()
    {
        try
        {
            using var sweep = _time.CreateTimer(_ => _mailbox.Writer.TryWrite(Sweep), null, SweepEvery, SweepEvery);
            while (!IsDone && await _mailbox.Reader.WaitToReadAsync())
            {
                while (_mailbox.Reader.TryRead(out var happened))
                {
                    happened();
                }

                StartAppend();
                StartRead();
                StartSnapshot();
                Volatile.Write(ref _status, MakeStatus());
            }

            await StopAsync(null);
        }
        catch (Exception e)
        {
            await StopAsync(Stopped(e));
        }
    }

    private static LogStoppedException Stopped(Exception e) =>
        e as LogStoppedException ?? new LogStoppedException($"The etcd log stopped; restart the server: {e.Message}", e);

    /// <summary>Closing, and every proposal has completed or timed out.</summary>
    private bool IsDone => _closing && _waiting.Count == 0 && _inFlight?.Proposals.TrueForAll(p => p.Task.IsCompleted) is not false;

    /// <summary>Stops the log if a background task fails; it would otherwise appear healthy.</summary>
    private async Task GuardAsync(Func<CancellationToken, Task> run)
    {
        try
        {
            await run(_stop.Token);
        }
        catch (Exception e) when (!_stop.IsCancellationRequested)
        {
            _mailbox.Writer.TryWrite(() => throw Stopped(e));
        }
    }

    /// <summary>Runs a call in the background and posts its result or exception to the loop.</summary>
    private void RunInBackground<T>(Func<Task<T>> call, Action<T> ended)
    {
        _ = Run();
        async Task Run()
        {
            try
            {
                var result = await call();
                _mailbox.Writer.TryWrite(() => ended(result));
            }
            catch (Exception) when (_stop.IsCancellationRequested)
            {
                // The log is stopping, which already fails all waiters.
            }
            catch (Exception e)
            {
                _mailbox.Writer.TryWrite(() => throw Stopped(e));
            }
        }
    }

    /// <summary>Fails waiters that have exceeded the response timeout.</summary>
    private void Sweep()
    {
        var late = (long? since) => since is { } then && _time.GetElapsedTime(then) > _options.ResponseTimeout;
        _waiting.RemoveAll(p =>
        {
            if (!late(p.Since))
            {
                return false;
            }

            Release(p.Command.Length);
            p.Fail(new ProposalRefusedException(ProposalRefusal.Unavailable, $"{NoResponse}; the write was not applied."));
            return true;
        });
        foreach (var proposal in _inFlight?.Proposals.Where(p => late(p.Since)) ?? [])
        {
            proposal.Fail(new TimeoutException($"{NoResponse}; the write may or may not take effect."));
        }

        _barriers.RemoveAll(b => Fail(b, late(b.Since)));
        _passing.RemoveAll(b => Fail(b, late(b.Since)));
        bool Fail(Barrier barrier, bool isLate)
        {
            if (isLate)
            {
                barrier.Fail(new TimeoutException($"{NoResponse}; the local state may be stale."));
            }

            return isLate;
        }
    }

    private string NoResponse => $"etcd has not responded for {_options.ResponseTimeout.TotalSeconds:0.#} s";

    private void AnnounceLeadership() => LeadershipChanged?.Invoke(Status);

    private async Task StopAsync(LogStoppedException? failure)
    {
        Volatile.Write(ref _failure, failure ?? new LogStoppedException("The log is closed."));
        if (failure is not null)
        {
            _logger.LogCritical("{Message}", failure.Message);
        }

        await _stop.CancelAsync();
        await Task.WhenAll(_running).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        await (_snapshotting ?? Task.CompletedTask).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        _mailbox.Writer.TryComplete();
        while (_mailbox.Reader.TryRead(out var happened))
        {
            try
            {
                happened();
            }
            catch (LogStoppedException e)
            {
                _logger.LogDebug("Error during shutdown: {Message}", e.Message);
            }
        }

        foreach (var proposal in _waiting.Concat(_inFlight?.Proposals ?? []))
        {
            proposal.Fail(_failure);
        }

        _barriers.Concat(_passing).ToList().ForEach(b => b.Fail(_failure));
        _snapshotRequests.Concat(_snapshotWaiters).ToList().ForEach(w => w.TrySetException(_failure));
        _client.Dispose();
        _local.Dispose();
        var status = MakeStatus() with { Role = LogRole.Stopped, Leader = "", Failure = failure?.Message ?? "" };
        Volatile.Write(ref _status, status);
        LeadershipChanged?.Invoke(status);
        if (failure is null)
        {
            _completion.TrySetResult();
        }
        else
        {
            _completion.TrySetException(failure);
            _ = _completion.Task.Exception;
        }
    }

    private LogStatus WithLeadership(LogStatus status)
    {
        var view = _session.View;
        return status with { Role = view.Mine ? LogRole.Leader : LogRole.Follower, Term = (ulong)view.Term, Leader = view.Leader };
    }

    private LogStatus MakeStatus() => WithLeadership(new LogStatus
    {
        NodeId = _options.NodeId,
        Role = LogRole.Follower,
        FirstIndex = _cleaner.First,
        LastIndex = Math.Max(_highest, _replica.Applied),
        CommitIndex = Math.Max(_highest, _replica.Applied),
        AppliedIndex = _replica.Applied,
        SnapshotIndex = _snapshot?.Index ?? 0,
        SnapshotBytes = _snapshot?.Bytes ?? 0,
        LogBytes = _bytesSinceSnapshot,
        Syncs = _appends,
        DiskFull = _diskFull,
    });
}
