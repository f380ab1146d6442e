namespace Konsul.Mesh.Raft.Host.Consensus;

/// <summary>Passes the driver's output to the other loops and to peers.</summary>
internal sealed class NodeEffects(ConsensusLog log, IPeerLink peers, LeadershipRecorder recorder) : INodeEffects
{
    public void Append(Message message)
    {
        if (message.Snapshot is { } snapshot)
        {
            log.Installer.Claim(snapshot);
        }

        recorder.Appending(message);
        log.AppendLoop.Post(message);
    }

    public void Apply(Message message) => log.ApplyLoop.Post(message);

    public void Send(Message message) => peers.Send(message);

    public void Forward(ulong leader, ulong term, IReadOnlyList<PendingProposal> proposals) =>
        _ = log.Forwarder.ForwardAsync(leader, term, proposals);

    public void LeadershipChanged()
    {
        recorder.Changed(log.Driver.Role, log.Driver.Leader, log.Driver.Term);
        log.OnLeadershipChanged();
    }
}
