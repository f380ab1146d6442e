using Konsul.Mesh.Log;
using Konsul.Mesh.Net;
using Konsul.Mesh.Raft.Host.Peers.Calls;
using Konsul.Mesh.Raft.Host.Storage;

namespace Konsul.Mesh.Raft.Host.Consensus;

/// <summary>Both ends of the RPC that carries a follower's proposals to the leader.</summary>
internal sealed class ProposalForwarder(
    ConsensusLog log, ConsensusLogOptions options, RaftStorage storage, IPeerLink peers, TimeProvider time)
{
    private static readonly TimeSpan ForwardTimeout = TimeSpan.FromSeconds(2);

    /// <summary>Handles commands forwarded by a follower.</summary>
    public Task<ReadOnlyMemory<byte>> OnForwardAsync(ReadOnlyMemory<byte> body, CancellationToken cancellationToken)
    {
        var answered = new TaskCompletionSource<ReadOnlyMemory<byte>>(TaskCreationOptions.RunContinuationsAsynchronously);
        OnForward(body, outcome => answered.TrySetResult(new[] { (byte)outcome }));
        return answered.Task.WaitAsync(cancellationToken);
    }

    /// <summary>JIT-compiles the forwarding path by forwarding an empty batch without a term, which changes nothing.</summary>
    public async Task WarmUpForwardingAsync()
    {
        try
        {
            await OnForwardAsync(ForwardCodec.Encode(0, []), log.Closing);
            await Task.WhenAll(storage.Members.Voters.Where(id => id != log.NodeId).Select(id => ForwardAsync(id, 0, [])));
        }
        catch (Exception e) when (e is LogStoppedException or OperationCanceledException or ObjectDisposedException)
        {
            // Shutting down.
        }
    }

    /// <param name="body">Encoded by <see cref="ForwardCodec"/>.</param>
    /// <param name="answer">Called on the owner's loop, or at once.</param>
    /// <exception cref="PeerCallException">The body is malformed.</exception>
    /// <exception cref="LogStoppedException">The log is closed.</exception>
    public void OnForward(ReadOnlyMemory<byte> body, Action<ForwardOutcome> answer)
    {
        if (!ForwardCodec.TryDecode(body.Span, out var term, out var entries))
        {
            throw new PeerCallException(PeerCallError.Failed, "The forwarded commands are malformed.");
        }

        if (log.IsDiskFull)
        {
            answer(ForwardOutcome.Overloaded);
        }
        else if (!log.Post(() => answer(log.Driver.TakeForwarded(term, entries))))
        {
            throw log.Ended();
        }
    }

    public async Task ForwardAsync(ulong leader, ulong term, IReadOnlyList<PendingProposal> proposals)
    {
        var outcome = ForwardOutcome.Unknown;
        try
        {
            using var deadline = new Deadline(ForwardTimeout, time, log.Closing);
            var answer = await peers.CallAsync(leader, CallKind.Forward, ForwardCodec.Encode(term, proposals), deadline.Token);
            outcome = answer.Length == 1 ? (ForwardOutcome)answer.Span[0] : ForwardOutcome.Unknown;
        }
        catch (PeerCallException e) when (!e.MayHaveRun)
        {
            outcome = ForwardOutcome.NotLeader;
        }
        catch (Exception e) when (e is IOException or OperationCanceledException or ObjectDisposedException)
        {
            // The outcome is known only once entries are applied.
        }

        options.Metrics?.Forwarded(outcome, proposals.Count);
        log.Post(() => log.Driver.Forwarded(term, proposals, outcome));
    }
}
