using System.Net;
using Konsul.Mesh.Api.Features.Registration;
using Konsul.Mesh.Api.Http;
using Konsul.Mesh.Hosting.Lifecycle;
using Konsul.Mesh.Log;
using Konsul.Mesh.Server.Composition;
using Konsul.Mesh.Server.Configuration;
using Konsul.Mesh.Server.Features.Ca;
using Konsul.Mesh.Server.Features.Keys;
using Konsul.Mesh.Server.Features.Quota;
using Konsul.Mesh.Server.Features.Rollouts;
using Konsul.Mesh.Server.Features.Traffic;
using Konsul.Mesh.Server.Http;
using Konsul.Mesh.Server.Replication;
using Konsul.Mesh.State;
using Microsoft.Extensions.Logging;

namespace Konsul.Mesh.Server.Startup;

/// <summary>
/// Runs one server. Startup order: listeners (which report no leader), the cluster and log, then the server's node, CA and
/// health checks, after which it is ready. Shutdown is in reverse order, so dependencies outlive their users.
/// </summary>
internal sealed class KonsulServer : IAsyncDisposable
{
    private readonly DisposalStack _owned = new();
    private readonly ServerMemory _memory;
    private readonly StateStore _store;
    private readonly ServerSettings _settings;
    private readonly ConnectionDrain _clients;
    private readonly CancellationToken _forced;
    private ServerModules _modules = null!;
    private IReplicatedLog? _log;

    private KonsulServer(ServerSettings settings, ServerParts parts)
    {
        (_settings, _forced, _clients) = (settings, parts.Drain.Forced, _owned.Own(new ConnectionDrain(parts.Time)));
        _memory = new ServerMemory(settings.Memory, new ValueLog(settings.DataDirectory));
        _store = new StateStore(_memory);
    }

    public int HttpPort => _modules.Listeners!.HttpPort;

    /// <summary>0 without an HTTPS listener.</summary>
    public int HttpsPort => _modules.Listeners!.HttpsPort;

    public int GrpcPort => _modules.Listeners!.GrpcPort;

    /// <summary>0 without --wan-addr.</summary>
    public int WanPort => _modules.Listeners!.WanPort;

    /// <summary>0 without --metrics-addr.</summary>
    public int MetricsPort => _modules.Listeners!.MetricsPort;

    /// <summary>0 when etcd's gRPC API is off.</summary>
    public int EtcdPort => _modules.EtcdListener?.Port ?? 0;

    /// <summary>Where DNS listens; null when it is off.</summary>
    public IPEndPoint? Dns => _modules.Queries.Dns?.EndPoint;

    /// <summary>0 when the log is in etcd.</summary>
    public int RaftPort => _modules.Log.Node?.Port ?? 0;

    /// <summary>The last applied index.</summary>
    public ulong StateIndex => State.Index;

    public StateView State => _store.View;

    /// <summary>Bypasses the log, for tests that corrupt the state.</summary>
    internal StateStore Store => _store;

    /// <summary>Bypasses the API, for tests that write entries of another release.</summary>
    internal IReplicatedLog Log => _log!;

    /// <summary>Bypasses the sockets, for tests that send many requests.</summary>
    internal ApiMiddleware Api => _modules.Api;

    internal ServerCertificate Certificate => _modules.Certificate;

    internal IDataCipher Cipher => _modules.Keys.Cipher;

    internal TrafficStore Traffic => _modules.Traffic.Store;

    internal RolloutSupervisor Rollouts => _modules.Rollouts.Supervisor;

    internal RolloutJudge RolloutJudge => _modules.Rollouts.Judge;

    /// <summary>The number of blocked queries.</summary>
    public int Waiting => _store.Waiting;

    /// <summary>Registrations from the configuration files.</summary>
    public DeclaredRegistration Declared => _modules.Declared;

    /// <summary>How often waiting queries were woken so far.</summary>
    public long Wakeups => _store.Wakeups;

    /// <summary>The number of scheduled probes, TTL expiries and deregistrations.</summary>
    public int ScheduledChecks => _modules.Checks.Local.Scheduled;

    /// <summary>HTTP/1.1 requests in progress.</summary>
    public int ActiveClients => _clients.ActiveCount;

    /// <summary>The servers of the cluster, as this one knows them; none when the log is in etcd.</summary>
    public IReadOnlyList<MemberStatus> Members => _modules.Log.Node?.Consensus.Members ?? [];

    /// <summary>The number of session, key and lock-delay timers that this server runs as the leader.</summary>
    public int Deadlines => _modules.Sessions.Deadlines.Armed;

    /// <summary>Faults when the log cannot go on; the process must end then.</summary>
    public Task Failed => _log!.Completion;

    /// <exception cref="StartupException">The data is damaged (65) or in use, or an address is taken (69).</exception>
    /// <param name="bound">Called once all ports are bound, possibly long before the cluster forms.</param>
    public static async Task<KonsulServer> StartAsync(
        ServerSettings settings, ServerParts parts, CancellationToken cancellationToken, Action<KonsulServer>? bound = null)
    {
        var server = new KonsulServer(settings, parts);
        try
        {
            await server.BuildAsync(parts, bound ?? (static _ => { }), cancellationToken);
            return server;
        }
        catch
        {
            await server.DisposeAsync();
            throw;
        }
    }

    /// <summary>Reads the HTTPS certificate files again; returns the error, or null.</summary>
    public string? ReloadTls() => _modules.ReloadTls();

    /// <summary>Takes a snapshot of the state now.</summary>
    public Task SnapshotAsync() => _log!.SnapshotAsync();

    /// <summary>
    /// Transfers leadership while still forwarding requests, then stops accepting and closes each connection after its response. Returns
    /// when all clients have disconnected or the drain times out.
    /// </summary>
    public async Task DrainAsync()
    {
        var node = _modules.Log.Node;
        if (node is not null)
            await node.HandOverAsync(_forced);
        await _modules.Listeners!.DrainAsync();
        if (_modules.Cluster.Leave.IsRequested && node is not null)
            await _modules.Cluster.Leave.LeaveAsync(node, _forced);
    }

    public async ValueTask DisposeAsync()
    {
        await _owned.DisposeAsync();
        if (_settings.Temporary is { } temporary)
            Directory.Delete(temporary, recursive: true);
    }

    private async Task BuildAsync(ServerParts parts, Action<KonsulServer> bound, CancellationToken cancellationToken)
    {
        var started = parts.Time.GetTimestamp();
        var ready = parts.Readiness.Add("state", "loading the log");
        var loggers = parts.Logging.Factory;
        var https = _settings.Https is { } files
            ? _owned.Own(new HttpsCredentials(files, parts.Time, loggers.CreateLogger<HttpsCredentials>()))
            : null;
        var server = new ServerContext(_settings, parts, _store, _clients, _owned);
        _modules = new ServerModules(server, https, _memory.Values);
        await _modules.ListenAsync(cancellationToken);
        bound(this);

        var listening = parts.Time.GetTimestamp();
        _log = await _modules.Log.OpenAsync(new StateMachine(_store, _settings.Memory, parts.Mesh.Log, parts.Time), cancellationToken);
        var opened = parts.Time.GetTimestamp();
        server.State.Attach(_log, _modules.Log.Node);
        await _modules.StartAsync(ready, cancellationToken);
        ready.Met();
        new StartReport(parts.Time, started, listening, opened)
            .WriteLog(loggers.CreateLogger<KonsulServer>(), _modules.Log.Node?.Recovery, _log.Status.AppliedIndex);
    }
}
