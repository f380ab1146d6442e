using System.CommandLine;
using Konsul.Mesh.Cli.Commands.Snapshot;

namespace Konsul.Mesh.Cli.Commands.Raft;

internal static class RaftCommands
{
    public static Command Create(CliEnvironment environment) => new Command("raft", "Inspect and change the Raft peer set")
    {
        RaftLeaderCommand.Create(environment),
        RaftPeersCommand.Create(environment),
        RaftTransferLeaderCommand.Create(environment),
        RaftRemovePeerCommand.Create(environment),
        RaftReplacePeerCommand.Create(environment),
        SnapshotCommands.Create(environment),
    }.Called("cluster");
}
