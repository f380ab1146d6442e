using Konsul.Mesh.Log;
using Konsul.Mesh.Raft.Host.Consensus;
using Konsul.Mesh.Raft.Host.Peers.Calls;
using Konsul.Mesh.Simulation.Engine;
using Konsul.Mesh.Simulation.Servers;

namespace Konsul.Mesh.Simulation.Traffic;

/// <summary>One server's simulated transport.</summary>
internal sealed class ServerLink(World world, ServerRun run) : IPeerLink
{
    public void Send(Message message) => world.Network.Send(run, message);

    /// <summary>Its task ends on the scheduler, and what waits for it goes on at once.</summary>
    public Task<ReadOnlyMemory<byte>> CallAsync(ulong node, CallKind kind, ReadOnlyMemory<byte> body, CancellationToken cancellationToken)
    {
        var done = new TaskCompletionSource<ReadOnlyMemory<byte>>();
        cancellationToken.Register(() => done.TrySetCanceled(cancellationToken));
        world.Trace.Note(EventKind.ForwardSent, run.Id, node, (ulong)body.Length);
        if (world.RunOf(node) is null || world.Network.IsCut(run.Id, node))
        {
            // Half of the time the failure is silent.
            if (world.Random.Chance(0.5))
            {
                After(() => done.TrySetException(new PeerCallException(PeerCallError.Unreachable, "There is no way to it.")));
            }

            return done.Task;
        }

        world.Scheduler.After(world.Network.Delay(), () => Arrive(node, body, done));
        return done.Task;
    }

    private void Arrive(ulong node, ReadOnlyMemory<byte> body, TaskCompletionSource<ReadOnlyMemory<byte>> done)
    {
        if (world.RunOf(node) is not { } target || IsLost(run.Id, node))
        {
            world.Trace.Note(EventKind.ForwardLost, run.Id, node);
            Break(done);
            return;
        }

        try
        {
            target.Log.Forwarder.OnForward(body, outcome => After(() => Respond(node, outcome, done)));
        }
        catch (Exception e) when (e is LogStoppedException)
        {
            Break(done);
        }

        target.Turns.Wake();
    }

    private void Respond(ulong node, ForwardOutcome outcome, TaskCompletionSource<ReadOnlyMemory<byte>> done)
    {
        if (IsLost(node, run.Id))
        {
            world.Trace.Note(EventKind.ForwardAnswerLost, run.Id, node);
            Break(done);
            return;
        }

        world.Trace.Note(EventKind.ForwardAnswered, run.Id, node, (ulong)outcome);
        Finish(() => done.TrySetResult(new[] { (byte)outcome }));
    }

    private bool IsLost(ulong from, ulong to) =>
        world.Network.IsCut(from, to) || (world.Network.HasFaults && world.Random.Chance(world.Plan.ForwardLoss));

    /// <summary>The caller learns that the connection broke, or only its own time limit ends the call.</summary>
    private void Break(TaskCompletionSource<ReadOnlyMemory<byte>> done)
    {
        if (world.Random.Chance(0.7))
        {
            After(() => done.TrySetException(new PeerCallException(PeerCallError.ConnectionLost, "The answer was lost.")));
        }
    }

    private void After(Action work) => world.Scheduler.After(world.Network.Delay(), () => Finish(work));

    private void Finish(Action work)
    {
        if (!run.IsDead)
        {
            work();
            run.Turns.Wake();
        }
    }
}
