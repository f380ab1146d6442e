using System.Globalization;
using Konsul.Mesh.Log;
using Konsul.Mesh.Net;
using Konsul.Mesh.Raft.Host.Audit;
using Konsul.Mesh.Raft.Host.Consensus;
using Konsul.Mesh.Raft.Host.Peers;
using Konsul.Mesh.Raft.Host.Peers.Calls;
using Konsul.Mesh.Raft.Host.Peers.Transport;
using Konsul.Mesh.Raft.Host.Storage;
using Microsoft.Extensions.Logging;

namespace Konsul.Mesh.Raft.Host.Cluster;

/// <summary>
/// A cluster member: joins or bootstraps the cluster and owns the log and peer transport. A single-server cluster uses the same code.
/// </summary>
public sealed class ClusterNode : IConsensus, IAuditedLog, IAsyncDisposable
{
    /// <summary>The first RPC kind reserved for the host.</summary>
    public const ushort FirstHostKind = 100;

    private readonly ClusterOptions _options;
    private readonly IClusterHost _host;
    private readonly TimeProvider _time;
    private readonly ILogger _logger;
    private readonly CancellationTokenSource _stopping = new();
    private readonly PeerDiscovery _peers;
    private readonly LeaderRequests _requests;
    private readonly string _bootstrapFile;

    /// <summary>The cluster ID at startup; empty if the server has not joined one.</summary>
    private readonly Guid _cluster;
    private PeerTransport _transport = null!;
    private ClusterBootstrap? _bootstrap;
    private BootstrapView? _bootstrapView;
    private RaftStorage? _storage;
    private ConsensusLog? _log;
    private Task _discovery = Task.CompletedTask;

    private ClusterNode(ClusterOptions options, IClusterHost host, TimeProvider time, ILogger logger)
    {
        (_options, _host, _time, _logger) = (options, host, time, logger);
        var folder = options.Log.Storage.Directory;
        PrivateFiles.CreateDirectory(folder);
        var identity = RaftStorage.ReadIdentity(folder);
        NodeId = identity?.NodeId ?? ServerIdFile.LoadOrCreate(folder + ".id");
        _cluster = identity is null ? Guid.Empty : Guid.Parse(identity.ClusterId);
        _peers = new PeerDiscovery(this, options, host, new AddressBook(folder + ".peers"), time);
        _requests = new LeaderRequests(this, host, time);
        _bootstrapFile = folder + ".founding";
        _bootstrapView = BootstrapFile.Load(_bootstrapFile);
        Addresses = options.Addresses;
    }

    public ulong NodeId { get; }

    /// <summary>The advertised addresses, with the bound ports.</summary>
    public ServerAddresses Addresses { get; private set; }

    public int Port => _transport.LocalEndPoint.Port;

    /// <exception cref="InvalidOperationException">There is no cluster yet.</exception>
    public ConsensusLog Log => _log ?? throw new InvalidOperationException("This server has not joined a cluster yet.");

    /// <summary>Null until it is open.</summary>
    public RecoveryTimes? Recovery { get; private set; }

    public ConsensusStatus Consensus => Log.Consensus;

    public int Voters => Log.Consensus.Members.Count(m => m.IsVoter);

    /// <summary>The number of servers that this one was told to expect, or else that of the cluster's founders.</summary>
    public int ExpectedVoters => _options.BootstrapExpect > 1 ? _options.BootstrapExpect : _bootstrapView?.Founders.Length ?? 0;

    /// <summary>Null until the server has joined a cluster.</summary>
    internal ConsensusLog? OpenLog => _log;

    internal PeerTransport Transport => _transport;

    /// <summary>Starts listening for peers. A new server joins a cluster in <see cref="OpenAsync"/>.</summary>
    /// <exception cref="LogDamagedException">The data directory is corrupt; the message gives the file and offset.</exception>
    /// <exception cref="IOException">The address cannot be listened on, another process uses the directory, or the disk fails.</exception>
    public static ClusterNode Start(ClusterOptions options, IClusterHost host, IPeerIdentity identity, PeerMetrics metrics, TimeProvider time, ILogger logger)
    {
        ArgumentNullException.ThrowIfNull(options);
        var node = new ClusterNode(options, host, time, logger);
        node.Listen(identity, metrics);
        return node;
    }

    /// <summary>Joins or bootstraps a cluster, without a timeout, and starts the log.</summary>
    /// <exception cref="LogDamagedException">The data directory is corrupt; the message gives the file and offset.</exception>
    /// <exception cref="LogStoppedException">Another process runs with this server's id.</exception>
    /// <exception cref="IOException">Another process uses the directory, or the disk fails.</exception>
    public async Task OpenAsync(IReplicatedStateMachine machine, CancellationToken cancellationToken)
    {
        var storage = _options.Log.Storage;
        if (RaftStorage.ReadIdentity(storage.Directory) is not { } identity)
        {
            // Handshakes add only new addresses; those saved by an earlier start need their links too.
            _peers.UpdatePeers();
            _bootstrap = new ClusterBootstrap(_options with { Addresses = Addresses }, _transport, NodeId, _time, _logger);
            _bootstrapView = await _bootstrap.RunAsync(cancellationToken);
            BootstrapFile.Save(_bootstrapFile, _bootstrapView);
            identity = new RaftIdentity(_bootstrapView.ClusterId.ToString("D"), NodeId);
            RaftStorage.Initialize(storage, identity, new ConfState { Voters = _bootstrapView.Founders }, _time);
            _logger.LogInformation("Server {Node:x16} is a member of cluster {Cluster}", NodeId, identity.ClusterId);
        }
        else
        {
            await _peers.EnsureUniqueIdAsync(cancellationToken);
        }

        _transport.SetSelf(FactsIn(Guid.Parse(identity.ClusterId)));
        await Task.Run(() =>
        {
            var started = _time.GetTimestamp();
            _storage = RaftStorage.Open(storage, _time, _logger);
            var (read, entries) = (_time.GetTimestamp(), _storage.LastIndex - _storage.FirstIndex + 1);
            var (bytes, index) = (_storage.SnapshotBytes, _storage.Snapshot.Index);
            _log = ConsensusLog.Start(
                _options.Log, _storage, machine, new TransportLink(_transport), RandomSource.System(), _time, _logger);
            Recovery = new RecoveryTimes(_time.GetElapsedTime(started, read), entries, _time.GetElapsedTime(read), bytes, index);
        }, cancellationToken);
        _peers.UpdatePeers();
        var readmission = new Readmission(this, _time, _logger);
        _discovery = Task.Run(() => _peers.DiscoverPeersAsync(readmission, _stopping.Token), CancellationToken.None);
        if (_storage!.Members.Voters is not [var only] || only != NodeId)
        {
            // A sole voter becomes leader immediately and needs no warm-up.
            _ = Task.Run(Log.Forwarder.WarmUpForwardingAsync, CancellationToken.None);
        }
    }

    /// <summary>Sends an RPC to another server's host. Kinds from 100 up belong to the host.</summary>
    /// <exception cref="PeerCallException">The RPC failed; the exception indicates whether it may have run.</exception>
    public Task<ReadOnlyMemory<byte>> CallAsync(
        ulong node, ushort kind, ReadOnlyMemory<byte> body, TimeSpan timeout, CancellationToken cancellationToken = default) =>
        _transport.CallAsync(node, kind, body, timeout, cancellationToken);

    /// <inheritdoc cref="PeerDiscovery.SetAddresses"/>
    public void SetAddresses(IEnumerable<(ulong Node, string Address)> servers, IEnumerable<ulong> removed) =>
        _peers.SetAddresses(servers, removed);

    public Task<ConsensusStatus> QueryLeaderAsync(CancellationToken cancellationToken = default) =>
        _requests.QueryLeaderAsync(cancellationToken);

    public Task TransferLeadershipAsync(ulong target, CancellationToken cancellationToken = default) =>
        _requests.TransferLeadershipAsync(target, cancellationToken);

    /// <inheritdoc cref="LeaderRequests.HandOverAsync"/>
    public Task HandOverAsync(CancellationToken cancellationToken) => _requests.HandOverAsync(cancellationToken);

    public Task RemoveAsync(ulong id, CancellationToken cancellationToken = default) => _requests.RemoveAsync(id, cancellationToken);

    public Task ReplaceAsync(ulong id, ulong with, CancellationToken cancellationToken = default) =>
        _requests.ReplaceAsync(id, with, cancellationToken);

    /// <inheritdoc cref="LeaderRequests.LeaveAsync"/>
    public Task LeaveAsync(CancellationToken cancellationToken) => _requests.LeaveAsync(cancellationToken);

    /// <summary>Promotes a learner to voter. Leader only.</summary>
    public Task PromoteAsync(ulong id, CancellationToken cancellationToken = default) => Log.Membership.PromoteAsync(id, cancellationToken);

    public async Task<CheckpointReport> ReportAsync(CancellationToken cancellationToken)
    {
        var report = await Log.ReportAsync(cancellationToken);
        return Named(report, Log.Consensus.Members.FirstOrDefault(m => m.Id == NodeId) ?? new MemberStatus(NodeId, IsVoter: false));
    }

    public async Task<IReadOnlyList<CheckpointReport>> ExchangeAsync(CheckpointReport own, CancellationToken cancellationToken)
    {
        var others = Log.Consensus.Members.Where(m => m.Id != NodeId);
        var answers = await Task.WhenAll(others.Select(m => FetchReportAsync(m, cancellationToken)));
        return [.. answers.OfType<CheckpointReport>()];
    }

    public bool IsMember(string server) => Log.Consensus.Members.Any(m => ServerId.Format(m.Id) == server);

    public void Fence(string reason) => Log.Fence(reason);

    public async ValueTask DisposeAsync()
    {
        await _stopping.CancelAsync();
        await _discovery;
        if (_log is not null)
        {
            await _log.DisposeAsync();
        }

        await _transport.DisposeAsync();
        _stopping.Dispose();
    }

    internal BootstrapView BootstrapViewFor(ulong peer) => _log is null
        ? _bootstrap?.Own ?? new BootstrapView()
        : (_bootstrapView ?? new BootstrapView()) with { AskerHasEntered = _host.HasEntered(peer) };

    private void Listen(IPeerIdentity identity, PeerMetrics metrics)
    {
        var parts = new PeerTransportParts
        {
            Handler = new PeerHandler(this, _host, _peers, _requests),
            Identity = identity,
            Source = new Snapshots.StorageSource(() => _storage),
            Sink = new Snapshots.StorageSink(() => _storage, () => Log),
            Metrics = metrics,
            Time = _time,
            Logger = _logger,
        };
        _transport = PeerTransport.Start(_options.Transport, FactsIn(_cluster), parts);
        if (_options.Transport.Listen.Port == 0)
        {
            Addresses = Addresses with { Raft = Addresses.Raft[..(Addresses.Raft.LastIndexOf(':') + 1)] + Port.ToString(CultureInfo.InvariantCulture) };
            _transport.SetSelf(FactsIn(_cluster));
        }
    }

    private PeerFacts FactsIn(Guid cluster) => new(NodeId, cluster, Addresses.Raft, Addresses.Http, Addresses.Grpc);

    private async Task<CheckpointReport?> FetchReportAsync(MemberStatus member, CancellationToken cancellationToken)
    {
        try
        {
            var answer = await CallAsync(member.Id, (ushort)CallKind.Checkpoints, default, LeaderRequests.StatusTimeout, cancellationToken);
            return CheckpointReport.Decode(answer.Span) is { } report ? Named(report, member) : null;
        }
        catch (PeerCallException)
        {
            // The peer is down, or its version lacks this RPC.
            return null;
        }
    }

    private static CheckpointReport Named(CheckpointReport report, MemberStatus member) =>
        report with { Server = ServerId.Format(member.Id), IsVoter = member.IsVoter };

    private sealed class TransportLink(PeerTransport transport) : IPeerLink
    {
        private static readonly TimeSpan Limit = TimeSpan.FromSeconds(5);

        public void Send(Message message) => transport.Send(message);

        public Task<ReadOnlyMemory<byte>> CallAsync(ulong node, CallKind kind, ReadOnlyMemory<byte> body, CancellationToken cancellationToken) =>
            transport.CallAsync(node, (ushort)kind, body, Limit, cancellationToken);
    }
}
