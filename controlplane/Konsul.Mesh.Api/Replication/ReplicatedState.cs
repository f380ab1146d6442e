using Konsul.Mesh.Api.Errors;
using Konsul.Mesh.Contracts.Errors;
using Konsul.Mesh.Log;
using Konsul.Mesh.Model.Catalog;
using Konsul.Mesh.Model.Versioning;
using Konsul.Mesh.State;
using Konsul.Mesh.State.Catalog;
using Konsul.Mesh.State.Cluster;
using Konsul.Mesh.State.Commands;
using Konsul.Mesh.State.ConfigEntries;
using Konsul.Mesh.State.Events;
using Konsul.Mesh.State.Restores;
using Konsul.Mesh.State.Usage;
using Konsul.Mesh.Telemetry.Families;

namespace Konsul.Mesh.Api.Replication;

/// <summary>
/// The state and the only way to change it. Reads take <see cref="View"/>; a write is proposed to the log and completes once it is durable
/// and applied, so clients read their own writes.
/// </summary>
public sealed class ReplicatedState(StateStore store, string nodeName, LogMetrics metrics, TimeProvider time)
{
    private volatile IReplicatedLog _log = PendingLog.Instance;

    /// <summary>This server's catalog node.</summary>
    public string NodeName { get; } = nodeName;

    public StateView View => Store.View;

    public StateStore Store { get; } = store;

    /// <summary>False for a node agent's local store.</summary>
    public bool IsServer { get; init; } = true;

    public FeatureGate Features => field ??= new FeatureGate(this);

    /// <summary>Null for a node agent's local store.</summary>
    public StateQuota? Quota { get; set; }

    /// <summary>A placeholder that rejects everything until the real log is attached.</summary>
    public IReplicatedLog Log => _log;

    /// <summary>Whether a log is attached. Until then there is no state to read.</summary>
    public bool HasLog => _log is not PendingLog;

    /// <summary>Null for a log in etcd, and before there is a log.</summary>
    public IConsensus? Consensus { get; private set; }

    public void Attach(IReplicatedLog log, IConsensus? consensus) => (Consensus, _log) = (consensus, log);

    /// <summary>Stops serving a state that is no longer trusted. Callers get the same errors as from a server without a cluster.</summary>
    public void Detach() => _log = PendingLog.Instance;

    /// <summary>Raised on the log's loop; must return at once.</summary>
    public event Action<StateChange>? Changed
    {
        add => Store.Changed += value;
        remove => Store.Changed -= value;
    }

    /// <summary>Raised when a command that this server proposed has been applied successfully.</summary>
    public event Action<Command>? Committed;

    public StateWatch Watch(params IEnumerable<Topic> topics) => Store.Watch(topics);

    /// <summary>The node that registrations of this server's agent API go to.</summary>
    public Node OwnNode => View.Catalog.Node(NodeName) ?? new Node { Name = NodeName, Address = "127.0.0.1" };

    /// <summary>Proposes a command and waits. A rejection by the log or the state machine is thrown as an API error.</summary>
    public async Task<ApplyResult> ProposeAsync(Command command, CancellationToken cancellationToken)
    {
        var result = await TryProposeAsync(command, cancellationToken);
        return result.Success ? result : throw Refused(result);
    }

    /// <summary>Like <see cref="ProposeAsync"/>, but a batch that loses a CAS is no more of an error than a single command is.</summary>
    /// <returns>Whether every CAS held.</returns>
    public async Task<bool> CheckAndSetAsync(Command command, CancellationToken cancellationToken)
    {
        var result = await TryProposeAsync(command, cancellationToken);
        return result is { Success: false, CasHeld: true } ? throw Refused(result) : result.CasHeld;
    }

    /// <summary>
    /// Proposes and waits; a refusal by the state's rules is a result, one by the log an exception. A command that would fail or change
    /// nothing is evaluated like a linearizable read and adds no log entry.
    /// </summary>
    /// <param name="authorizedIn">
    /// The view, read after a barrier, in which the command was authorized. A target that is missing there has no owner to check, so the
    /// command must have an effect in that same view.
    /// </param>
    public async Task<ApplyResult> TryProposeAsync(Command command, CancellationToken cancellationToken, StateView? authorizedIn = null)
    {
        await Features.RequireAsync(command, cancellationToken);
        if (command.WithoutTrialEvidence() is { } reduced && !Features.IsEnabled(ServerFeatures.TrialEvidence))
            command = reduced;
        if (command is ConfigCommand change)
        {
            var stamp = (change.Stamp ?? new()) with { Time = time.GetUtcNow() };
            command = change with { Stamp = stamp, UsesBudgets = true };
        }

        // An agent also records the token of an unchanged registration. A restore is too costly to evaluate twice.
        var result = !IsServer || command is StagePiece or RestoreStaged or MergeStaged
            ? await AppendAsync(command, cancellationToken)
            : await AppendIfEffectiveAsync(command, authorizedIn, cancellationToken);
        if (result.Success)
            Committed?.Invoke(command);
        return result;
    }

    private async Task<ApplyResult> AppendIfEffectiveAsync(Command command, StateView? current, CancellationToken cancellationToken)
    {
        var (result, growth) = StateStore.Evaluate(current ?? View, command);
        if (result is not null && current is null)
        {
            await BarrierAsync(cancellationToken);
            (result, growth) = StateStore.Evaluate(View, command);
        }

        return result ?? await (Quota is { } quota && growth.Bytes > 0
            ? AppendWithinAsync(quota, command, growth, cancellationToken)
            : AppendAsync(command, cancellationToken));
    }

    private async Task<ApplyResult> AppendWithinAsync(StateQuota quota, Command command, Growth growth, CancellationToken cancellation)
    {
        var hasRoom = await quota.TryReserveAsync(command.Priority(), growth, cancellation);
        if (!hasRoom)
        {
            // The client may just have made room through another server.
            await BarrierAsync(cancellation);
            hasRoom = await quota.TryReserveAsync(command.Priority(), growth, cancellation);
        }

        if (!hasRoom && command is UpdateChecks health)
            return await AppendAsync(health.WithoutOutputs(), cancellation);
        if (!hasRoom)
        {
            metrics.Refused("quota").Inc();
            throw quota.Refusal(command.Priority(), growth);
        }

        // The room stays taken when the client leaves, because its command is applied all the same.
        return await AppendAndReleaseAsync().WaitAsync(cancellation);

        async Task<ApplyResult> AppendAndReleaseAsync()
        {
            try
            {
                return await AppendAsync(command, CancellationToken.None);
            }
            finally
            {
                quota.Release(growth);
            }
        }
    }

    /// <summary>Writes a log entry even if it changes nothing, and passes no gate. Prefer <see cref="ProposeAsync"/>.</summary>
    public async Task<ApplyResult> AppendAsync(Command command, CancellationToken cancellationToken)
    {
        var (started, bytes) = (time.GetTimestamp(), CommandCodec.Encode(command));
        try
        {
            Log.RequireRoom(RoomFor(command.Priority()));
            var committed = await Log.ProposeAsync(bytes, cancellationToken);
            metrics.ProposalDuration.Observe(time.GetElapsedTime(started).TotalSeconds);
            return (ApplyResult)committed.Result!;
        }
        catch (ProposalRefusedException e)
        {
            metrics.Refused(ReasonOf(e.Refusal)).Inc();
            throw e.Refusal switch
            {
                ProposalRefusal.TooLarge => new ApiException(413, e.Message),
                ProposalRefusal.Overloaded => new ApiException(
                    503, "rate limit exceeded for operation that can only be performed by the leader, try again later"),
                ProposalRefusal.NoLeader => ApiException.NoLeader(),
                ProposalRefusal.Stalled => ApiException.NoLeader(e.Message),
                _ => ApiException.Failed(e.Message),
            };
        }
        catch (TimeoutException e)
        {
            metrics.Refused("unknown").Inc();
            throw ApiException.Failed(e.Message);
        }
        catch (LogStoppedException)
        {
            metrics.Refused("stopped").Inc();
            throw ApiException.NoLeader("this server's log has stopped; the write may or may not take effect");
        }
    }

    /// <summary>Waits until this server has everything that any server has acknowledged before; reads after it are linearizable.</summary>
    public async Task BarrierAsync(CancellationToken cancellationToken)
    {
        try
        {
            await Log.ReadBarrierAsync(cancellationToken);
        }
        catch (TimeoutException e)
        {
            throw ApiException.Failed(e.Message);
        }
        catch (ProposalRefusedException e) when (e.Refusal is ProposalRefusal.Stalled or ProposalRefusal.DiskFull)
        {
            throw ApiException.NoLeader(e.Message);
        }
        catch (Exception e) when (e is ProposalRefusedException or LogStoppedException)
        {
            throw ApiException.NoLeader();
        }
    }

    private static DiskRoom RoomFor(WritePriority priority) => priority switch
    {
        WritePriority.Deletion => DiskRoom.Deletions,
        WritePriority.Essential => DiskRoom.EssentialWrites,
        _ => DiskRoom.AllWrites,
    };

    private static string ReasonOf(ProposalRefusal refusal) => refusal switch
    {
        ProposalRefusal.TooLarge => "too_large",
        ProposalRefusal.Overloaded => "overloaded",
        ProposalRefusal.DiskFull => "disk_full",
        ProposalRefusal.NoLeader => "no_leader",
        ProposalRefusal.Stalled => "stalled",
        _ => "unavailable",
    };

    public static ApiException Refused(ApplyResult result) => result.Failure switch
    {
        ApplyFailure.Invalid when result.IsProtocolMismatch => new(400, result.Reason) { Code = ApiErrorCode.InconsistentProtocols },
        ApplyFailure.Invalid => ApiException.BadRequest(result.Reason),
        ApplyFailure.NotFound => ApiException.NotFound(result.Reason),
        ApplyFailure.Conflict => new ApiException(409, result.Reason),
        _ => ApiException.Failed(result.Reason),
    };
}
