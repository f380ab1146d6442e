using System.Collections.Immutable;
using Konsul.Mesh.Api.Errors;
using Konsul.Mesh.Api.Features.Registration;
using Konsul.Mesh.Api.Json;
using Konsul.Mesh.Api.Replication;
using Konsul.Mesh.Etcd;
using Konsul.Mesh.Hosting.Lifecycle;
using Konsul.Mesh.Log;
using Konsul.Mesh.Raft.Host;
using Konsul.Mesh.Raft.Host.Cluster;
using Konsul.Mesh.Raft.Host.Peers.Calls;
using Konsul.Mesh.Server.Authorization;
using Konsul.Mesh.Server.Configuration;
using Konsul.Mesh.Server.Features.Acl;
using Konsul.Mesh.Server.Features.Autopilot;
using Konsul.Mesh.Server.Features.Keys;
using Konsul.Mesh.Server.Features.Registration;
using Konsul.Mesh.Server.Replication;
using Konsul.Mesh.Server.Scheduling;
using Konsul.Mesh.State;
using Konsul.Mesh.State.Cluster;
using Konsul.Mesh.State.Events;
using Microsoft.Extensions.Logging;

namespace Konsul.Mesh.Server.Features.Cluster;

/// <summary>Registers this server, reports the health of all servers, and runs autopilot.</summary>
internal sealed class Membership : IAsyncDisposable
{
    private static readonly TimeSpan RetryEvery = TimeSpan.FromMilliseconds(100);
    private static readonly TimeSpan ReconcileInterval = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan PingTimeout = TimeSpan.FromSeconds(2);
    private readonly CancellationTokenSource _stopping = new();
    private readonly Lock _following = new();
    private readonly ReplicatedState _state;
    private readonly ClusterNode? _node;
    private readonly EtcdLog? _etcd;
    private readonly ServerHealthEvaluator _evaluator;
    private readonly RaftAutopilot? _raftAutopilot;
    private readonly EtcdAutopilot? _etcdAutopilot;
    private readonly OutdatedServers _outdated;
    private readonly TimeProvider _time;
    private readonly ILogger _log;
    private Task _loop = Task.CompletedTask;
    private Task _advertising = Task.CompletedTask;
    private ServerIdentity? _identity;

    /// <param name="state">With its log attached.</param>
    /// <param name="node">Null when the log is in etcd.</param>
    /// <param name="etcd">Null when using Raft.</param>
    /// <param name="distrusted">Servers whose state has or may have diverged.</param>
    public Membership(ReplicatedState state, ClusterNode? node, EtcdLog? etcd, Func<ImmutableSortedSet<string>> distrusted, TimeProvider time, ILogger log)
    {
        (_state, _node, _etcd, _time, _log) = (state, node, etcd, time, log);
        _evaluator = new ServerHealthEvaluator(distrusted, time);
        _raftAutopilot = node is null ? null : new RaftAutopilot(state, node, _evaluator, time, log);
        _etcdAutopilot = node is null ? new EtcdAutopilot(state, PresentAsync, time, log) : null;
        _outdated = new OutdatedServers(state, node is null ? state.NodeName : ServerId.Format(node.NodeId), IsRunningAsync, time, log);
        state.Changed += OnChanged;
        Follow();
    }

    /// <inheritdoc cref="RaftAutopilot.LastHealth"/>
    public ClusterHealth? LastHealth => _raftAutopilot?.LastHealth;

    public bool IsAlone() => _node is null || !_node.Consensus.Members.Any(m => m.Id != _node.NodeId);

    /// <summary>
    /// Registers this server, its node, its security options, the initial token and the configured definitions. Returns once they are
    /// committed, which requires a leader, and that no <see cref="OutdatedServers">outdated server</see> runs.
    /// </summary>
    /// <exception cref="StartupException">A configured definition is invalid (64).</exception>
    public async Task EnterAsync(
        ServerIdentity identity, ClusterSecurity security, InitialToken token, DeclaredRegistration declared,
        CancellationToken cancellationToken)
    {
        var isLogged = false;
        while (true)
        {
            try
            {
                var isNew = _state.View.Cluster.Server(Self(identity).Id) is null;
                await OwnRegistration.EnsureAsync(_state, identity, Self(identity), cancellationToken);
                if (isNew)
                {
                    _etcdAutopilot?.OnJoinedAsNew();
                }

                _identity = identity;
                await _outdated.WaitUntilStoppedAsync(YieldLeadershipAsync, cancellationToken);
                _etcd?.AllowLeadership(true);
                await _outdated.FenceOffAsync(cancellationToken);
                await token.MigrateAsync(cancellationToken);
                await security.RegisterAsync(cancellationToken);
                await token.EnsureAsync(cancellationToken);
                await declared.EnsureAsync(cancellationToken);
                return;
            }
            catch (ApiException e) when (e.Status < 500)
            {
                throw new StartupException(ExitCode.Usage, e.Message, e);
            }
            catch (ApiException e)
            {
                if (e.Status == 503 && !isLogged)
                {
                    _log.LogWarning("Waiting to apply the server's configuration: {Reason}", e.Message);
                    isLogged = true;
                }

                await Task.Delay(RetryEvery, _time, cancellationToken);
            }
        }
    }

    /// <summary>A server on etcd has no Raft port: it uses its node name as its ID and advertises the HTTP API.</summary>
    private ServerMember Self(ServerIdentity identity) => _node is not null
        ? ClusterHost.Describe(_node.NodeId, _node.Addresses, identity.Version)
        : new ServerMember
        {
            Id = identity.NodeName,
            Name = identity.NodeName,
            RaftAddress = identity.HttpText,
            HttpAddress = identity.HttpText,
            GrpcAddress = identity.GrpcText,
            Version = identity.Version,
        };

    /// <summary>A <see cref="PeerKeyLookup"/>.</summary>
    public async Task<ImmutableArray<KeyEncryptionKey>> FetchKeysAsync(Func<KeyEncryptionKey, bool> wanted, CancellationToken cancellation)
    {
        if (_node is null)
            return [];
        foreach (var member in _node.Consensus.Members.Where(m => m.Id != _node.NodeId).OrderByDescending(m => m.IsLeader))
        {
            var response = await RaftPeers.CallAsync(_node, member.Id, PeerCallKind.GetKeyring, default, cancellation);
            var keys = response.ToArray().Chunk(KeyEncryptionKey.Size).Where(k => k.Length == KeyEncryptionKey.Size)
                .Select(k => new KeyEncryptionKey(k)).ToImmutableArray();
            if (keys.Any(wanted))
                return keys;
        }

        return [];
    }

    /// <summary>Server health as seen by the leader.</summary>
    public async Task<ClusterHealth> HealthAsync(CancellationToken cancellationToken)
    {
        try
        {
            return _node is null
                ? await EvaluateOnEtcdAsync(cancellationToken)
                : _evaluator.Evaluate(await _node.QueryLeaderAsync(cancellationToken), _state.View.Cluster);
        }
        catch (ConsensusRefusedException)
        {
            return _evaluator.Evaluate(_node!.Consensus, _state.View.Cluster);
        }
    }

    /// <summary>Removes a stopped server from the state when using etcd. It may rejoin under the same name.</summary>
    public async Task ForgetAsync(string id, CancellationToken cancellationToken)
    {
        if (_state.View.Cluster.Server(id) is null)
            throw ApiException.Failed($"id \"{JsonValues.Shown(id)}\" was not found among the servers");
        if ((await EvaluateOnEtcdAsync(cancellationToken)).Servers.Any(s => s.Id == id && s.SinceContact is not null))
            throw ApiException.Failed($"Server {id} is still running: with --log etcd, remove a server by stopping it");
        await _state.ProposeAsync(Retirement.Of(_state.View, id, mayReturn: true), cancellationToken);
    }

    /// <exception cref="ApiException">etcd is unreachable.</exception>
    private async Task<ClusterHealth> EvaluateOnEtcdAsync(CancellationToken cancellationToken) =>
        _evaluator.Evaluate(_state.Log.Status.Leader, await PresentAsync(cancellationToken), _state.View.Cluster);

    /// <summary>The servers with a live etcd lease.</summary>
    /// <exception cref="ApiException">etcd is unreachable.</exception>
    private async Task<IReadOnlySet<string>> PresentAsync(CancellationToken cancellationToken)
    {
        try
        {
            return await _etcd!.PresentAsync(cancellationToken);
        }
        catch (TimeoutException e)
        {
            throw ApiException.Failed(e.Message);
        }
    }

    /// <exception cref="ApiException">etcd is unreachable.</exception>
    private async Task<bool> IsRunningAsync(ServerMember server, CancellationToken cancellationToken)
    {
        if (_node is null)
        {
            return (await PresentAsync(cancellationToken)).Contains(server.Id);
        }

        try
        {
            await _node.CallAsync(Parse(server.Id), PeerCallKind.Ping, default, PingTimeout, cancellationToken);
            return true;
        }
        catch (PeerCallException e)
        {
            return e.Error is PeerCallError.UnknownKind or PeerCallError.Busy;
        }
    }

    private async Task YieldLeadershipAsync(ServerMember successor, CancellationToken cancellationToken)
    {
        _etcd?.AllowLeadership(false);
        if (_node is null || _state.Log.Status.Role != LogRole.Leader)
        {
            return;
        }

        try
        {
            await _node.TransferLeadershipAsync(Parse(successor.Id), cancellationToken);
        }
        catch (ConsensusRefusedException e)
        {
            _log.LogDebug("Failed to transfer leadership to {Server}: {Reason}", successor.Name, e.Message);
        }
    }

    public void Start()
    {
        _loop = Task.Run(RunAutopilotAsync);
        _advertising = Task.Run(() => AdvertiseAsync(_identity!));
    }

    public async ValueTask DisposeAsync()
    {
        _state.Changed -= OnChanged;
        await _stopping.CancelAsync();
        await Task.WhenAll(_loop, _advertising);
        _stopping.Dispose();
    }

    /// <summary>Runs on the log's apply loop, so it only queues the work.</summary>
    private void OnChanged(StateChange change)
    {
        if (_node is not null && (change.Restored || change.Topics.Contains(Topic.Servers)))
            ThreadPool.UnsafeQueueUserWorkItem(static m => m.Follow(), this, preferLocal: false);
    }

    /// <summary>Updates peer addresses from the latest state.</summary>
    private void Follow()
    {
        lock (_following)
        {
            var cluster = _state.View.Cluster;
            _node?.SetAddresses(cluster.Servers.Select(s => (Parse(s.Id), s.RaftAddress)), cluster.Removed.Select(Parse));
        }
    }

    private static ulong Parse(string id) => ServerId.TryParse(id, out var node) ? node : 0;

    /// <summary>
    /// Registers this server again if a snapshot restore or a client removed the features that it advertises, or if autopilot took it for
    /// dead. With Raft, it first has to be readmitted.
    /// </summary>
    private async Task AdvertiseAsync(ServerIdentity identity)
    {
        while (!_stopping.IsCancellationRequested)
        {
            await Task.Delay(_time.UntilNextRound(ReconcileInterval), _time, _stopping.Token)
                .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            var view = _state.View;
            var listed = view.Cluster.Server(Self(identity).Id);
            var isDue = listed is null
                ? _node is null
                : !AnnouncedFeatures.IsCurrent(view, listed) || AnnouncedQuotas.Of(view, listed.Name) != identity.Quota;
            if (!isDue)
            {
                continue;
            }

            try
            {
                await OwnRegistration.EnsureAsync(_state, identity, Self(identity), _stopping.Token);
            }
            catch (Exception e) when (e is ApiException or OperationCanceledException)
            {
                _log.LogDebug("Failed to register this server's node: {Reason}", e.Message);
            }
        }
    }

    private async Task RunAutopilotAsync()
    {
        while (!_stopping.IsCancellationRequested)
        {
            try
            {
                await Task.Delay(_time.UntilNextRound(ReconcileInterval), _time, _stopping.Token);
                await _outdated.FenceOffAsync(_stopping.Token);
                await (_raftAutopilot?.RunRoundAsync(_stopping.Token) ?? _etcdAutopilot!.RunRoundAsync(_stopping.Token));
            }
            catch (OperationCanceledException) when (_stopping.IsCancellationRequested)
            {
                return;
            }
            catch (Exception e) when (e is ApiException or ConsensusRefusedException or LogStoppedException)
            {
                _log.LogDebug("Autopilot reconciliation failed: {Reason}", e.Message);
            }
        }
    }
}
