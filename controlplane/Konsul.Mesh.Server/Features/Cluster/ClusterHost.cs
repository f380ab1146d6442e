using Konsul.Mesh.Api.Errors;
using Konsul.Mesh.Api.Replication;
using Konsul.Mesh.Log;
using Konsul.Mesh.Raft.Host;
using Konsul.Mesh.Raft.Host.Cluster;
using Konsul.Mesh.Raft.Host.Peers;
using Konsul.Mesh.Raft.Host.Peers.Calls;
using Konsul.Mesh.Server.Features.Autopilot;
using Konsul.Mesh.Server.Features.Keys;
using Konsul.Mesh.Server.Features.Sessions;
using Konsul.Mesh.Server.Replication;
using Konsul.Mesh.State.Cluster;
using Konsul.Mesh.State.Commands;

namespace Konsul.Mesh.Server.Features.Cluster;

/// <summary>Handles server-to-server calls other than consensus.</summary>
internal sealed class ClusterHost(
    ReplicatedState state, Keyring keys, DeadlineService deadlines,
    IReadOnlyDictionary<ushort, Func<ReadOnlyMemory<byte>, byte[]?>> calls) : IClusterHost
{
    public Keyring Keys => keys;

    public bool IsRemoved(ulong node) => state.View.Cluster.IsRemoved(ServerId.Format(node));

    /// <summary>A server registers its version only once it has its log.</summary>
    public bool HasEntered(ulong node) => state.View.Cluster.Server(ServerId.Format(node)) is { Version.Length: > 0 };

    /// <summary>
    /// A registered server has its log and certificate, and never joins again. A join under its ID proves only the join token: it comes
    /// from an impostor, or from the same machine after losing its record of votes.
    /// </summary>
    public Task AdmitAsync(ulong node, ServerAddresses addresses, CancellationToken cancellationToken) =>
        HasEntered(node)
            ? throw new PeerCallException(
                PeerCallError.Failed,
                $"server {ServerId.Format(node)} is already a cluster member: restore its data directory, or empty the directory to "
                + $"join as a new server")
            : WriteAsync(new RegisterServer { Server = Describe(node, addresses, "") }, cancellationToken);

    public Task ForgetAsync(ulong node, CancellationToken cancellationToken) =>
        WriteAsync(Retirement.Of(state.View, ServerId.Format(node), mayReturn: false), cancellationToken);

    private async Task WriteAsync(Command command, CancellationToken cancellationToken)
    {
        try
        {
            await state.ProposeAsync(command, cancellationToken);
        }
        catch (ApiException e)
        {
            throw new ConsensusRefusedException(e.Message);
        }
    }

    public ValueTask<ReadOnlyMemory<byte>> OnCallAsync(PeerHello from, ushort kind, ReadOnlyMemory<byte> body, CancellationToken cancellationToken)
    {
        ReadOnlyMemory<byte> answer = kind switch
        {
            PeerCallKind.GetKeyring when !keys.UsesFile =>
                throw new PeerCallException(PeerCallError.Unavailable, "This server does not share keys that come from a command."),
            PeerCallKind.GetKeyring => keys.Stored.SelectMany(k => k.Bytes.ToArray()).ToArray(),
            PeerCallKind.RenewSession => SessionRenewal.OnCall(deadlines, body),
            _ => Report(kind, body) ?? throw new PeerCallException(PeerCallError.UnknownKind,
                "This server does not support the requested RPC."),
        };
        return ValueTask.FromResult(answer);
    }

    /// <summary>The calls that servers make on either engine; null for any other kind.</summary>
    public byte[]? Report(ushort kind, ReadOnlyMemory<byte> body) => calls.GetValueOrDefault(kind)?.Invoke(body);

    public static ServerMember Describe(ulong node, ServerAddresses addresses, string version) => new()
    {
        Id = ServerId.Format(node),
        Name = addresses.Name,
        RaftAddress = addresses.Raft,
        HttpAddress = addresses.Http,
        GrpcAddress = addresses.Grpc,
        Version = version,
    };
}
