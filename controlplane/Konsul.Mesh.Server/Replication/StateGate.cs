using Konsul.Mesh.Api.Errors;
using Konsul.Mesh.Api.Replication;
using Konsul.Mesh.Net;

namespace Konsul.Mesh.Server.Replication;

/// <summary>
/// Keeps this server from answering out of a state that it does not have. While it replays its log, joins or receives a snapshot, its
/// state lacks records that exist, and clients act on a "not found". They retry on "no leader".
/// </summary>
internal sealed class StateGate(ReplicatedState state, TimeProvider time)
{
    /// <summary>Bounds the wait of a request with a wrong token while the leader is silent.</summary>
    private static readonly TimeSpan CatchUpTimeout = TimeSpan.FromSeconds(2);

    private readonly TaskCompletionSource _entered = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly TaskCompletionSource _loaded = new(TaskCreationOptions.RunContinuationsAsynchronously);

    /// <summary>Completes once this server's node and the initial token are registered.</summary>
    public Task Entered => _entered.Task;

    /// <summary>Whether the state has been current once, in this run or an earlier one. It is then good for stale reads.</summary>
    private bool IsLoaded => _loaded.Task.IsCompleted && state.HasLog;

    /// <summary>The server has replayed the state that it had before its restart.</summary>
    public void OnLoaded() => _loaded.TrySetResult();

    public void OnEntered()
    {
        _loaded.TrySetResult();
        _entered.TrySetResult();
    }

    /// <exception cref="ApiException">500: the state is not loaded, and no leader helps with that.</exception>
    public async ValueTask WaitUntilLoadedAsync(CancellationToken cancellation)
    {
        if (IsLoaded)
            return;

        // Either a leader confirms the state, or none comes and the saved state is replayed.
        var barrier = state.BarrierAsync(cancellation);
        await Task.WhenAny(barrier, _loaded.Task);
        if (IsLoaded)
            return;
        await barrier;
        OnLoaded();
    }

    /// <summary>Call before saying that a record does not exist: afterwards the state has all that existed before the call.</summary>
    /// <param name="record">What is looked for, for the error.</param>
    /// <exception cref="ApiException">500: this server cannot know.</exception>
    public async Task CatchUpAsync(string record, CancellationToken cancellation)
    {
        // The first server of a cluster is current before it has written the initial token.
        if (!Entered.IsCompleted)
            throw ApiException.NoLeader($"this server is starting, and cannot tell yet whether {record} exists");
        using var deadline = new Deadline(CatchUpTimeout, time, cancellation);
        try
        {
            await state.BarrierAsync(deadline.Token);
        }
        catch (Exception e) when (e is ApiException or OperationCanceledException && !cancellation.IsCancellationRequested)
        {
            throw ApiException.NoLeader($"this server may be behind, and cannot tell whether {record} exists");
        }
    }
}
