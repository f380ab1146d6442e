using Konsul.Mesh.Etcd;
using Konsul.Mesh.Etcd.Client;
using Konsul.Mesh.Etcd.Configuration;
using Konsul.Mesh.Hosting.Lifecycle;
using Konsul.Mesh.Log;
using Konsul.Mesh.Model.Kv;
using Konsul.Mesh.Raft.Host.Cluster;
using Konsul.Mesh.Raft.Host.Consensus;
using Konsul.Mesh.Raft.Host.Peers;
using Konsul.Mesh.Raft.Host.Storage;
using Konsul.Mesh.Server.Authorization;
using Konsul.Mesh.Server.Composition;
using Konsul.Mesh.Server.Configuration;
using Konsul.Mesh.Server.Features.Cluster;
using Konsul.Mesh.Server.Features.Storage;
using Konsul.Mesh.Server.Replication;
using Microsoft.Extensions.Logging;

namespace Konsul.Mesh.Server.Startup;

/// <summary>Opens the Raft or etcd log, and turns data directory failures into startup errors.</summary>
internal sealed class ServerLog : IAsyncDisposable
{
    private const string RaftFolder = "raft";
    private const string EtcdFolder = "etcd";

    /// <summary>Room for some 50,000 changes of health between two snapshots, and for the writes in flight when a disk fills.</summary>
    private const long ReserveMarginBytes = 32L << 20;

    private readonly ServerSettings _settings;
    private readonly ServerParts _parts;
    private readonly ClusterHost _host;
    private readonly ClusterSecurity _security;
    private readonly PeerMetrics _peerMetrics;
    private readonly RaftMetrics _raftMetrics;

    public ServerLog(ServerSettings settings, ServerParts parts, ClusterHost host, ClusterSecurity security)
    {
        (_settings, _parts, _host, _security) = (settings, parts, host, security);
        SlowSyncs = new SlowSyncs(parts.Time);

        // Subscribe first, so that metrics are exported as 0 before their first event.
        parts.Metrics.IncludeMeters(PeerMetrics.Name, RaftMetrics.Name);
        (_peerMetrics, _raftMetrics) = (new PeerMetrics(), new RaftMetrics());
    }

    public static string RaftFolderIn(string dataDirectory) => Path.Combine(dataDirectory, RaftFolder);

    public SlowSyncs SlowSyncs { get; }

    /// <summary>Null when the log is in etcd.</summary>
    public ClusterNode? Node { get; private set; }

    /// <summary>Null when using Raft, or before the log is open.</summary>
    public EtcdLog? Etcd { get; private set; }

    /// <summary>Listens for other servers; nothing is read yet.</summary>
    public Task ListenAsync(ServerAddresses addresses, IPeerIdentity identity) => GuardAsync(async () =>
    {
        DataDirectory.Prepare(_settings.DataDirectory, _settings.KekFile, _parts.Logging.Factory.CreateLogger<ServerLog>());
        if (FenceFile.Read(_settings.DataDirectory) is { } reason)
            throw new StartupException(ExitCode.BadFile, $"{FenceFile.In(_settings.DataDirectory)}: {reason.TrimEnd('.')}");
        if (_settings.Etcd is not null)
            return;
        var options = new ClusterOptions
        {
            Log = _settings.TuneLog(new ConsensusLogOptions
            {
                Storage = new RaftStorageOptions
                {
                    Directory = RaftFolderIn(_settings.DataDirectory),
                    ReserveMarginBytes = ReserveMarginBytes,
                    OnSync = OnSync,
                    MemoryBytes = _settings.InFlightLimits.LogCache,
                },
                MaxQueuedBytes = _settings.InFlightLimits.QueuedCommands,
                Metrics = _raftMetrics,
                ElectionTicks = (int)(_settings.ElectionTimeout / ConsensusLogOptions.DefaultTick),

                // The same on every server, so that any leader takes what another server has accepted. Base64 adds a third to a value.
                MaxProposalBytes = KvSizes.HighestLimit * 3 / 2,
            }),
            Transport = new PeerTransportOptions
            {
                Listen = _settings.Raft.ToEndPoint(),
                Token = _settings.JoinToken,

                // Any local user can connect over loopback, and a member receives every token.
                TrustsLoopback = () => !_security.HasAcls,
            },
            Addresses = addresses,
            BootstrapExpect = _settings.BootstrapExpect,
            Join = _settings.RetryJoin,
        };
        var logger = _parts.Logging.Factory.CreateLogger<ClusterNode>();
        Node = await Task.Run(() => Start(options, identity, logger));
    });

    private void OnSync(TimeSpan took)
    {
        _raftMetrics.Synced(took);
        SlowSyncs.Record(took);
    }

    private ClusterNode Start(ClusterOptions options, IPeerIdentity identity, ILogger logger)
    {
        try
        {
            return ClusterNode.Start(options, _host, identity, _peerMetrics, _parts.Time, logger);
        }
        catch (IOException) when (_settings.AllowRaftPortFallback)
        {
            var listen = new System.Net.IPEndPoint(options.Transport.Listen.Address, 0);
            var addresses = options.Addresses with { Raft = listen.ToString() };
            return ClusterNode.Start(
                options with { Transport = options.Transport with { Listen = listen }, Addresses = addresses }, _host, identity, _peerMetrics, _parts.Time, logger);
        }
    }

    /// <summary>Joins or bootstraps a cluster and recovers the persisted state.</summary>
    public async Task<IReplicatedLog> OpenAsync(StateMachine machine, CancellationToken cancellationToken)
    {
        // First, so that a server with a broken key source does not become a member.
        await _host.Keys.ReloadAsync(cancellationToken);
        IReplicatedLog? log = null;
        await GuardAsync(async () => log = await OpenEitherAsync(machine, cancellationToken));
        return log!;
    }

    /// <summary>Runs work that waits on the log, and cancels it if the log stops, so that it cannot hang.</summary>
    /// <exception cref="StartupException">The log has stopped.</exception>
    public Task RunUntilStoppedAsync(Func<CancellationToken, Task> work, CancellationToken cancellationToken) => GuardAsync(async () =>
    {
        using var stop = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        var ended = Node?.Log.Completion ?? Etcd!.Completion;
        var working = work(stop.Token);
        await Task.WhenAny(working, ended);
        if (ended.IsFaulted)
        {
            await stop.CancelAsync();
            await working.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            await ended;
        }

        await working;
    });

    public async ValueTask DisposeAsync()
    {
        if (Node is not null)
            await Node.DisposeAsync();
        if (Etcd is not null)
            await Etcd.DisposeAsync();
        _peerMetrics.Dispose();
        _raftMetrics.Dispose();
    }

    private async Task<IReplicatedLog> OpenEitherAsync(StateMachine machine, CancellationToken cancellationToken)
    {
        if (Node is not null)
        {
            await Node.OpenAsync(machine, cancellationToken);
            return Node.Log;
        }

        var etcd = _settings.Etcd!;
        var options = new EtcdLogOptions
        {
            Connection = etcd.Connection,
            Prefix = etcd.Prefix,
            MaxQueuedBytes = _settings.InFlightLimits.QueuedCommands,
            CompactAfter = etcd.CompactAfter > TimeSpan.Zero ? etcd.CompactAfter : Timeout.InfiniteTimeSpan,
            NodeId = _settings.NodeName,
            ClusterId = _settings.Datacenter,
            Directory = Path.Combine(_settings.DataDirectory, EtcdFolder),
        };
        if (_settings.ValueLimits.TransactionBody > options.MaxProposalBytes * 2 / 3)
        {
            _parts.Logging.Factory.CreateLogger<EtcdLog>().LogWarning(
                "With --log etcd, a value above about 750 KiB is refused despite --kv-max-value-size and --txn-max-req-len");
        }

        return Etcd = await EtcdLog.OpenAsync(options, machine, _parts.Time, _parts.Logging.Factory.CreateLogger<EtcdLog>(), cancellationToken);
    }

    private async Task GuardAsync(Func<Task> work)
    {
        try
        {
            await work();
        }
        catch (Exception e) when (e is LogDamagedException or LogVersionException)
        {
            throw new StartupException(ExitCode.BadFile, e.Message.TrimEnd('.'), e);
        }
        catch (EtcdException e)
        {
            throw new StartupException(e.Failure is EtcdFailure.Unreachable or EtcdFailure.Denied ? ExitCode.Unavailable : ExitCode.BadFile, e.Message.TrimEnd('.'), e);
        }
        catch (LogStoppedException e)
        {
            throw new StartupException(ExitCode.BadFile, e.Message.TrimEnd('.'), e);
        }
        catch (IOException e) when (e.InnerException is System.Net.Sockets.SocketException)
        {
            throw new StartupException(ExitCode.Unavailable, $"cannot listen on the Raft address: {e.Message.TrimEnd('.')}", e);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            throw new StartupException(ExitCode.Unavailable, $"cannot open the data directory {_settings.DataDirectory}: {e.Message.TrimEnd('.')}", e);
        }
    }
}
