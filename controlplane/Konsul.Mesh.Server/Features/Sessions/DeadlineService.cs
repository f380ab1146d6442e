using System.Threading.Channels;
using Konsul.Mesh.Api.Errors;
using Konsul.Mesh.Api.Replication;
using Konsul.Mesh.Api.Scheduling;
using Konsul.Mesh.Log;
using Konsul.Mesh.State;
using Konsul.Mesh.State.Deadlines;
using Konsul.Mesh.Telemetry.Conditions;
using Microsoft.Extensions.Logging;

namespace Konsul.Mesh.Server.Features.Sessions;

/// <summary>
/// On the leader, times sessions, key TTLs and lock-delays, and proposes their expiry. Timers use the local monotonic clock, and a new
/// leader restarts them in full, so nothing expires early.
/// </summary>
internal sealed class DeadlineService : IAsyncDisposable
{
    private static readonly TimeSpan RetryAfter = TimeSpan.FromSeconds(1);

    private readonly CancellationTokenSource _stopping = new();
    private readonly Channel<Due> _due = Channel.CreateUnbounded<Due>(new UnboundedChannelOptions { SingleReader = true });

    /// <summary>The latest leadership status. Queued so that the log's loop does not wait while many timers are armed.</summary>
    private readonly Channel<LogStatus> _leadership = Channel.CreateBounded<LogStatus>(new BoundedChannelOptions(1) { FullMode = BoundedChannelFullMode.DropOldest });
    private readonly Lock _lock = new();
    private readonly Dictionary<(DeadlineKind, string), Due> _armed = [];
    private readonly ReplicatedState _state;
    private readonly DeadlineScheduler _scheduler;
    private readonly ILogger _log;
    private Task _loop = Task.CompletedTask;
    private long _turn;
    private ulong _term;
    private bool _leads;

    /// <summary>A deadline and its timer's generation, which detects a renewal between the timer firing and the expiry.</summary>
    private sealed record Due(Deadline Deadline, long Turn);

    public DeadlineService(ReplicatedState state, TimeProvider time, ILogger<DeadlineService> log) =>
        (_state, _scheduler, _log) = (state, new DeadlineScheduler(time), log);

    /// <summary>The number of active timers.</summary>
    public int Armed
    {
        get
        {
            lock (_lock)
            {
                return _armed.Count;
            }
        }
    }

    private Condition Expiry => field ??= new(_log, "expiry", Condition.RemoveCause);

    /// <summary>Call after the log is attached.</summary>
    public void Start()
    {
        _state.Changed += OnChanged;
        _state.Log.LeadershipChanged += OnLeadership;
        var status = _state.Log.Status;

        // JIT warm-up, so that clients do not wait when this server first becomes the leader.
        Follow(status with { Role = LogRole.Leader });
        Follow(status);
        _loop = Task.WhenAll(Task.Run(RunAsync), Task.Run(FollowAsync));
    }

    public async ValueTask DisposeAsync()
    {
        _state.Changed -= OnChanged;
        _state.Log.LeadershipChanged -= OnLeadership;
        await _stopping.CancelAsync();
        await _loop;
        _scheduler.Dispose();
        _stopping.Dispose();
    }

    /// <summary>Restarts a session's TTL.</summary>
    /// <param name="key">The namespaced session ID.</param>
    /// <returns>False if this server is not the leader.</returns>
    public bool Renew(string key)
    {
        lock (_lock)
        {
            if (_leads && _armed.TryGetValue((DeadlineKind.Session, key), out var armed))
                Arm(armed.Deadline, armed.Deadline.After);
            return _leads;
        }
    }

    private void OnLeadership(LogStatus status) => _leadership.Writer.TryWrite(status);

    private async Task FollowAsync()
    {
        try
        {
            await foreach (var status in _leadership.Reader.ReadAllAsync(_stopping.Token))
                Follow(status);
        }
        catch (OperationCanceledException)
        {
            // Shutting down.
        }
    }

    private void Follow(LogStatus status)
    {
        lock (_lock)
        {
            var leads = status.Role == LogRole.Leader;
            if (leads == _leads && (!leads || status.Term == _term))
                return;
            (_leads, _term) = (leads, status.Term);
            foreach (var armed in _armed.Values)
                _scheduler.Cancel(NameOf(armed.Deadline));
            _armed.Clear();
            if (!leads)
                return;
            foreach (var deadline in _state.View.Deadlines)
                Begin(deadline);
        }
    }

    private void OnChanged(StateChange change)
    {
        lock (_lock)
        {
            if (_leads)
                change.VisitDeadlines(Over, Begin);
        }
    }

    private void Begin(Deadline deadline) => Arm(deadline, deadline.After);

    private void Over(Deadline deadline)
    {
        // The deadline may have restarted, and this event may be for the old one.
        if (_armed.TryGetValue((deadline.Kind, deadline.Key), out var armed) && armed.Deadline.Since == deadline.Since)
        {
            _armed.Remove((deadline.Kind, deadline.Key));
            _scheduler.Cancel(NameOf(deadline));
        }
    }

    private void Arm(Deadline deadline, TimeSpan after)
    {
        var due = new Due(deadline, ++_turn);
        _armed[(deadline.Kind, deadline.Key)] = due;
        _scheduler.Set(NameOf(deadline), after, () => _due.Writer.TryWrite(due));
    }

    private static string NameOf(Deadline deadline) => $"{deadline.Kind} {deadline.Key}";

    private async Task RunAsync()
    {
        var due = new List<Due>(Expire.MaxDue);
        while (!_stopping.IsCancellationRequested)
        {
            try
            {
                await _due.Reader.WaitToReadAsync(_stopping.Token);
                due.Clear();
                while (due.Count < Expire.MaxDue && _due.Reader.TryRead(out var next))
                    due.Add(next);
                await EndAsync(due);
            }
            catch (OperationCanceledException)
            {
                return;
            }
            catch (Exception e)
            {
                _log.LogError(e, "Failed to expire sessions, keys or tokens; retrying");
                Expiry.Fail($"Cannot expire sessions, keys or tokens: {e.Message}");
                Retry(due);
            }
        }
    }

    private async Task EndAsync(List<Due> due)
    {
        try
        {
            // The barrier keeps a deposed leader from expiring sessions that were renewed on its successor.
            await _state.BarrierAsync(_stopping.Token);
            if (_state.Log.Status.Role != LogRole.Leader)
                return;
            await _state.TryProposeAsync(new Expire { Due = [.. Current(due).Select(d => d.Deadline)] }, _stopping.Token);
            Expiry.Clear();
        }
        catch (ApiException e)
        {
            _log.LogWarning("Cannot expire sessions, keys or tokens right now: {Reason}", e.Message);
            Expiry.Fail($"Cannot expire sessions, keys or tokens: {e.Message}");
            Retry(due);
        }
    }

    private void Retry(List<Due> due)
    {
        lock (_lock)
        {
            foreach (var (deadline, _) in Current(due))
                Arm(deadline, RetryAfter);
        }
    }

    /// <summary>The deadlines that were not renewed, restarted or removed after their timers fired.</summary>
    private List<Due> Current(List<Due> due)
    {
        lock (_lock)
        {
            return due.FindAll(d => _leads && _armed.TryGetValue((d.Deadline.Kind, d.Deadline.Key), out var armed) && armed.Turn == d.Turn);
        }
    }
}
