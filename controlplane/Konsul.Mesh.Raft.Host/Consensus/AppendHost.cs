using Konsul.Mesh.Raft.Host.Snapshots;

namespace Konsul.Mesh.Raft.Host.Consensus;

/// <summary>Passes the append loop's results to the other loops and to peers.</summary>
internal sealed class AppendHost(ConsensusLog log, ConsensusLogOptions options, IPeerLink peers) : IAppendHost
{
    public void SendResponse(Message answer)
    {
        if (answer.To == log.NodeId)
        {
            log.Post(() => log.Driver.Local(answer));
        }
        else
        {
            peers.Send(answer);
        }
    }

    public StagedSnapshot? TakeReceived(Snapshot snapshot) => log.Installer.TakeReceived(snapshot);

    public void RestoreState() => log.Installer.RestoreState();

    public void DiskFull(bool isFull) => log.DiskFull(isFull);

    public bool Pause(TimeSpan time) => options.Runner.Pause(time, log.Closing);
}
