using System.Globalization;
using Konsul.Mesh.Log;
using Konsul.Mesh.Net;
using Konsul.Mesh.Raft.Host.Consensus;
using Konsul.Mesh.Raft.Host.Peers;
using Konsul.Mesh.Raft.Host.Peers.Transport;
using Konsul.Mesh.Raft.Host.Storage;
using Microsoft.Extensions.Logging;

namespace Konsul.Mesh.Raft.Host.Cluster;

/// <summary>
/// A cluster member: joins or bootstraps the cluster and owns the log and peer transport. A single-server cluster uses the same code.
/// </summary>
public sealed partial class ClusterNode : IAsyncDisposable
{
    private static readonly TimeSpan DuplicateProbeTimeout = TimeSpan.FromSeconds(1);

    /// <summary>Discovery rounds between checks for a duplicate node ID; 10 s by default.</summary>
    private const int DuplicateProbeRounds = 20;

    private readonly ClusterOptions _options;
    private readonly IClusterHost _host;
    private readonly TimeProvider _time;
    private readonly ILogger _logger;
    private readonly CancellationTokenSource _stopping = new();
    private readonly AddressBook _book;
    private readonly Lock _updatingPeers = new();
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
        _book = new AddressBook(folder + ".peers");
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
            UpdatePeers();
            _bootstrap = new ClusterBootstrap(_options with { Addresses = Addresses }, _transport, NodeId, _time, _logger);
            _bootstrapView = await _bootstrap.RunAsync(cancellationToken);
            BootstrapFile.Save(_bootstrapFile, _bootstrapView);
            identity = new RaftIdentity(_bootstrapView.ClusterId.ToString("D"), NodeId);
            RaftStorage.Initialize(storage, identity, new ConfState { Voters = _bootstrapView.Founders }, _time);
            _logger.LogInformation("Server {Node:x16} is a member of cluster {Cluster}", NodeId, identity.ClusterId);
        }
        else
        {
            await EnsureUniqueIdAsync(cancellationToken);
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
        UpdatePeers();
        _discovery = Task.Run(DiscoverPeersAsync, CancellationToken.None);
        if (_storage!.Members.Voters is not [var only] || only != NodeId)
        {
            // A sole voter becomes leader immediately and needs no warm-up.
            _ = Task.Run(WarmUpAsync, CancellationToken.None);
        }
    }

    private Task WarmUpAsync()
    {
        JitWarmup.Run(_time);
        return Log.WarmUpForwardingAsync();
    }

    /// <summary>Sends an RPC to another server's host. Kinds from 100 up belong to the host.</summary>
    /// <exception cref="PeerCallException">The RPC failed; the exception indicates whether it may have run.</exception>
    public Task<ReadOnlyMemory<byte>> CallAsync(
        ulong node, ushort kind, ReadOnlyMemory<byte> body, TimeSpan timeout, CancellationToken cancellationToken = default) =>
        _transport.CallAsync(node, kind, body, timeout, cancellationToken);

    /// <summary>Updates peer addresses and removed servers from the replicated state.</summary>
    public void SetAddresses(IEnumerable<(ulong Node, string Address)> servers, IEnumerable<ulong> removed)
    {
        var changed = false;
        foreach (var (node, text) in servers.Where(s => s.Node != NodeId))
        {
            changed |= PeerAddress.TryParse(text, out var address) && _book.Suggest(node, address);
        }

        foreach (var node in removed)
        {
            changed |= _book.Remove(node);
        }

        if (changed)
        {
            UpdatePeers();
            _transport.Recheck();
        }
    }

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

    private void Listen(IPeerIdentity identity, PeerMetrics metrics)
    {
        var parts = new PeerTransportParts
        {
            Handler = new Handler(this),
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

    /// <summary>
    /// Fails startup if a running server has the same ID, as after copying a data directory: the two could vote twice in a term. Slow peers
    /// are skipped.
    /// </summary>
    private async Task EnsureUniqueIdAsync(CancellationToken cancellationToken)
    {
        using var soon = new CancellationTokenSource(DuplicateProbeTimeout, _time);
        using var either = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken, soon.Token);
        var twins = await Task.WhenAll(_options.Join.Select(address => IsDuplicateAsync(address, either.Token)));
        cancellationToken.ThrowIfCancellationRequested();
        if (Array.IndexOf(twins, true) is var at and >= 0)
        {
            throw new LogStoppedException(DuplicateIdMessage(_options.Join[at]));
        }
    }

    private string DuplicateIdMessage(PeerAddress address) =>
        $"Duplicate node ID {ServerId.Format(NodeId)}: another server at {address} uses it. The data directory was copied, or the "
        + $"previous process is still running";

    private async Task<bool> IsDuplicateAsync(PeerAddress address, CancellationToken cancellationToken)
    {
        try
        {
            await _transport.HelloAsync(address, cancellationToken);
            return false;
        }
        catch (PeerRefusedException e)
        {
            return e.Refusal == PeerRefusal.DuplicateNodeId;
        }
        catch (Exception e) when (e is IOException or OperationCanceledException)
        {
            return false;
        }
    }

    /// <summary>
    /// Probes all join addresses while there is no leader, since peers may have moved. Otherwise occasionally probes addresses of no known
    /// peer, to find a duplicate of this server that was unreachable at startup.
    /// </summary>
    private async Task DiscoverPeersAsync()
    {
        try
        {
            for (var round = 1; !Log.Completion.IsCompleted; round++)
            {
                await Task.Delay(_options.DiscoveryInterval, _time, _stopping.Token);
                var isLeaderless = Log.Status.Leader.Length == 0;
                if (!isLeaderless && round % DuplicateProbeRounds != 0)
                {
                    continue;
                }

                var addresses = await JoinAddresses.ResolveAsync(_options.Join, _stopping.Token);
                var unknown = addresses.Where(a => isLeaderless || (!_book.All.Values.Contains(a) && a.ToString() != Addresses.Raft));
                await Task.WhenAll(unknown.Select(ProbeAsync));
            }
        }
        catch (OperationCanceledException)
        {
            // Shutting down.
        }
    }

    private async Task ProbeAsync(PeerAddress address)
    {
        try
        {
            // The handshake tells both sides the address that the other advertises.
            await _transport.HelloAsync(address, _stopping.Token);
        }
        catch (PeerRefusedException e) when (e is { Refusal: PeerRefusal.DuplicateNodeId, IsProven: true })
        {
            Log.Fence(DuplicateIdMessage(address));
        }
        catch (IOException)
        {
            // Unreachable or not in this cluster; retry next round.
        }
    }

    /// <summary>Under a lock, so that concurrent handshakes cannot leave the transport with the older of two lists.</summary>
    private void UpdatePeers()
    {
        lock (_updatingPeers)
        {
            _transport.SetPeers(_book.All);
        }
    }

    private void RecordPeer(ulong node, PeerAddress address)
    {
        if (node != NodeId && !_host.IsRemoved(node) && _book.Update(node, address))
        {
            UpdatePeers();
        }
    }

    private sealed class TransportLink(PeerTransport transport) : IPeerLink
    {
        private static readonly TimeSpan Limit = TimeSpan.FromSeconds(5);

        public void Send(Message message) => transport.Send(message);

        public Task<ReadOnlyMemory<byte>> CallAsync(ulong node, CallKind kind, ReadOnlyMemory<byte> body, CancellationToken cancellationToken) =>
            transport.CallAsync(node, (ushort)kind, body, Limit, cancellationToken);
    }
}
