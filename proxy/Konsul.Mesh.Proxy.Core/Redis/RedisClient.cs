using System.Collections.Concurrent;
using Konsul.Mesh.Model;
using Konsul.Mesh.Proxy.Core.Configuration;
using Konsul.Mesh.Telemetry.Families;
using Microsoft.Extensions.Logging;
using StackExchange.Redis;

namespace Konsul.Mesh.Proxy.Core.Redis;

/// <summary>
/// Redis, as one server, a primary with its replicas, the primary that Sentinels name, or a Redis Cluster. In a cluster each node has its
/// own circuit breaker, so a failed node affects only its own keys.
/// </summary>
internal sealed class RedisClient : IAsyncDisposable
{
    /// <summary>The node name for keys that map to no known cluster node.</summary>
    private const string Unknown = "";

    private const string ProbeKind = "probe";
    private static readonly TimeSpan StartupTimeout = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan DiagnosisInterval = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan ReviewInterval = TimeSpan.FromSeconds(30);
    private static readonly TimeSpan RedialInterval = TimeSpan.FromSeconds(1);
    private readonly ConcurrentDictionary<string, RedisNode> _nodes = new(StringComparer.Ordinal);
    private readonly RedisOptions _options;
    private readonly TimeProvider _time;
    private readonly IRandom _random;
    private readonly RedisMetrics _metrics;
    private readonly ILogger _log;
    private readonly CancellationTokenSource _stop = new();
    private readonly RedisProbe? _required;
    private readonly Task _connecting;
    private Task _following = Task.CompletedTask;
    private RedisConfiguration? _configuration;

    /// <summary>Replaced when Sentinel names another primary, or when the server refuses writes.</summary>
    private volatile ConnectionMultiplexer? _connection;

    /// <summary>The connection on which the last probe was refused, if it was.</summary>
    private volatile ConnectionMultiplexer? _refusing;

    /// <summary>Whether Redis has accepted a write yet.</summary>
    private volatile bool _isReady;
    private volatile ClusterConfiguration? _cluster;

    /// <summary>Why the last probe command failed.</summary>
    private volatile string _problem = "";

    /// <summary>The cause that was last logged for the current outage.</summary>
    private string _reported = "";
    private int _isDiagnosing;

    /// <param name="required">Is part of every probe, after a plain write.</param>
    public RedisClient(
        RedisOptions options, TimeProvider time, IRandom random, RedisMetrics metrics, ILogger log, RedisProbe? required = null)
    {
        (_options, _time, _random, _metrics, _log) = (options, time, random, metrics, log);
        _required = required;
        _connecting = ConnectAsync();
    }

    /// <summary>Whether every node is available.</summary>
    public bool IsUp => _isReady && _connection is { IsConnected: true } && _nodes.Values.All(n => n.IsOpen);

    /// <summary>The last latency of the slowest node; zero before the first command.</summary>
    public TimeSpan LastLatency => _nodes.Values.Select(n => n.LastLatency).DefaultIfEmpty().Max();

    public int Connections => _connection?.GetServers().Count(s => s.IsConnected) ?? 0;

    public TimeSpan Timeout => _options.Timeout;

    public string Addresses => string.Join(',', _options.Addresses);

    /// <summary>The policy of a server that may evict keys; null if none does.</summary>
    public string? EvictionPolicy { get; private set; }

    /// <summary>Why Redis is unusable; empty while it is up.</summary>
    public string Error => IsUp ? "" : _reported.Length > 0 ? _reported : _problem.Length > 0 ? _problem : "Redis does not respond.";

    /// <summary>Runs a command on one key. Never throws.</summary>
    /// <param name="kind">The key's category.</param>
    /// <param name="name">The key's name within that category.</param>
    /// <returns>Succeeded is false if Redis is unavailable.</returns>
    public ValueTask<(bool Succeeded, T? Result)> ExecuteAsync<T>(string kind, string name, Func<IDatabase, RedisKey, Task<T>> command)
    {
        if (!_isReady || _connection is not { } connection)
        {
            return default;
        }

        var key = KeyOf(kind, name);
        return NodeOf(key).ExecuteAsync(name, () => command(connection.GetDatabase(), key));
    }

    /// <summary>Probes at once, so that a refusal shows before a request meets it. Never throws.</summary>
    public async Task VerifyAsync()
    {
        await _connecting.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (!await ProbeAsync(name: "") && _refusing is not null)
        {
            NodeOf(KeyOf(ProbeKind, "")).Trip(name: "", _problem);
        }
    }

    /// <summary>Deletes the keys of a kind by name prefix, or only the known ones if the user may not SCAN.</summary>
    /// <exception cref="InvalidOperationException">Redis is unreachable.</exception>
    public async Task DeleteAsync(string kind, string beginning, IEnumerable<string> known, CancellationToken cancellation)
    {
        try
        {
            await ScanAsync(kind, beginning, key => _connection!.GetDatabase().KeyDeleteAsync(key), cancellation);
        }
        catch (InvalidOperationException e) when (e.InnerException?.Message.StartsWith("NOPERM", StringComparison.Ordinal) == true)
        {
            _log.LogInformation("Resetting only the keys of {Prefix} that this proxy uses: {Reason}", beginning, e.InnerException.Message);
            foreach (var name in known)
            {
                cancellation.ThrowIfCancellationRequested();
                if (!(await ExecuteAsync(kind, name, (d, key) => d.KeyDeleteAsync(key))).Succeeded)
                {
                    throw new InvalidOperationException("Redis is unreachable, or refused to delete a key.", e);
                }
            }
        }
    }

    /// <summary>Visits all keys of a kind whose names start with <paramref name="beginning"/>.</summary>
    /// <exception cref="InvalidOperationException">Redis is unreachable.</exception>
    public async Task ScanAsync(string kind, string beginning, Func<RedisKey, Task> visit, CancellationToken cancellation)
    {
        if (!IsUp)
        {
            throw new InvalidOperationException("Redis is unreachable.");
        }

        var pattern = $"{Escaped($"{_options.Prefix}{kind}:{{{beginning}")}*";
        try
        {
            foreach (var server in _connection!.GetServers().Where(s => s is { IsConnected: true, IsReplica: false }))
            {
                await foreach (var key in server.KeysAsync(_options.Database, pattern, pageSize: 1000).WithCancellation(cancellation))
                {
                    await visit(key);
                }
            }
        }
        catch (Exception e) when (RedisNode.IsFailure(e))
        {
            throw new InvalidOperationException($"Redis is unreachable: {e.Message}", e);
        }
    }

    public async ValueTask DisposeAsync()
    {
        await _stop.CancelAsync();
        await _connecting.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        await _following.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        foreach (var node in _nodes.Values)
        {
            node.Dispose();
        }

        if (_connection is { } connection)
        {
            await connection.DisposeAsync();
        }
    }

    /// <summary>Escapes glob characters.</summary>
    private static string Escaped(string text) =>
        string.Concat(text.Select(c => c is '*' or '?' or '[' or ']' or '\\' ? $"\\{c}" : c.ToString()));

    /// <summary>The name is the hash tag, so a probe reaches the same cluster node as the command that failed.</summary>
    private RedisKey KeyOf(string kind, string name) => $"{_options.Prefix}{kind}:{{{name}}}";

    private RedisNode NodeOf(RedisKey key)
    {
        var owner = _cluster?.GetBySlot(key);
        var id = owner?.NodeId ?? Unknown;
        return _nodes.TryGetValue(id, out var known)
            ? known
            : _nodes.GetOrAdd(id, Node(owner?.EndPoint?.ToString() ?? Addresses, ProbeAsync));
    }

    private RedisNode Node(string address, Func<string, Task<bool>> probe) =>
        new(address, _options.Timeout, probe, _time, _random, _metrics, _log, _stop.Token);

    /// <summary>Completes when Redis first responds, or after one second. Never faults.</summary>
    public async Task WaitForStartAsync()
    {
        try
        {
            await _connecting.WaitAsync(StartupTimeout, _time, _stop.Token);
        }
        catch (TimeoutException)
        {
            _log.LogWarning("Redis {Addresses} is unreachable; rate limits and sessions run without it until it responds. {Reason}",
                Addresses, _reported.Length > 0 ? _reported : _problem.Length > 0 ? _problem : "No response within 1s.");
        }
        catch (OperationCanceledException)
        {
            // Stopped before it connected.
        }
    }

    private async Task ConnectAsync()
    {
        try
        {
            _configuration = new RedisConfiguration(_options, _time);
            if (_options.SentinelMaster.Length == 0)
            {
                await UseAsync(_options.Addresses);
                _following = RedialAsync();
            }
            else
            {
                var sentinel = new RedisSentinel(_options, _configuration, _time, _log);
                _following = sentinel.FollowAsync(primary => UseAsync([primary]), () => IsUp, _stop.Token);
            }

            // Vary the name to reach different nodes. One responding node is enough to start.
            var tries = 0;
            using var any = Node(Addresses, _ => ProbeAsync($"{tries++}"));
            await any.ProbeAsync("");
            _isReady = !_stop.IsCancellationRequested;
            _ = ReviewAsync();
        }
        catch (Exception e) when (e is not OperationCanceledException)
        {
            _problem = e.Message;
            _log.LogError("Cannot set up the Redis client: {Reason}", e.Message);
        }
    }

    /// <summary>
    /// After a failover behind a DNS name or a load balancer, the old primary keeps its connections and refuses writes. Only a new
    /// connection reaches its successor. A Redis Cluster redirects instead.
    /// </summary>
    private async Task RedialAsync()
    {
        while (true)
        {
            await Task.Delay(RedialInterval * (0.5 + _random.NextDouble()), _time, _stop.Token);
            if (_cluster is null && _refusing is { IsConnected: true } refusing && refusing == _connection)
            {
                await UseAsync(_options.Addresses);
            }
        }
    }

    /// <summary>An operator may change what the server allows or evicts while no request uses it.</summary>
    private async Task ReviewAsync()
    {
        while (!_stop.IsCancellationRequested)
        {
            try
            {
                EvictionPolicy = await EvictionPolicies.FindAsync(_connection!);
            }
            catch (Exception e) when (RedisNode.IsFailure(e) || e is ObjectDisposedException)
            {
                // The circuit breakers report an outage. The last result stays.
            }

            await Task.Delay(ReviewInterval, _time, _stop.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            await VerifyAsync();
        }
    }

    /// <summary>Connects to the given servers and closes the previous connection.</summary>
    private async Task UseAsync(IEnumerable<string> addresses)
    {
        var connection = await ConnectionMultiplexer.ConnectAsync(_configuration!.ForServers(addresses)).WaitAsync(_stop.Token);
        connection.ConfigurationChanged += (_, _) => RefreshTopology(connection);
        RefreshTopology(connection);
        var previous = _connection;
        _connection = connection;
        if (previous is not null)
        {
            await previous.DisposeAsync();
        }
    }

    /// <summary>Whether the node accepts a write and the required commands. A replica or a node that is out of memory does not.</summary>
    private async Task<bool> ProbeAsync(string name)
    {
        if (_connection is not { } connection)
        {
            return false;
        }

        if (_problem.Length > 0 && !connection.IsConnected)
        {
            // The client reconnects by itself, and checking its state is cheaper than sending a command.
            _ = DiagnoseAsync(connection);
            return false;
        }

        try
        {
            var (database, key) = (connection.GetDatabase(), KeyOf(ProbeKind, name));
            await database.StringSetAsync(key, 1, TimeSpan.FromSeconds(1)).WaitAsync(_options.Timeout, _time, _stop.Token);
            await (_required?.Invoke(database, key) ?? Task.CompletedTask).WaitAsync(_options.Timeout, _time, _stop.Token);
            _reported = "";
            _refusing = null;
            return true;
        }
        catch (Exception e) when (RedisNode.IsFailure(e) || e is OperationCanceledException or ObjectDisposedException)
        {
            _problem = e.GetBaseException().Message;
            _refusing = e is RedisException or RedisCommandException && connection.IsConnected ? connection : null;
            if (connection.GetServers().Any(s => s is { IsConnected: true, ServerType: ServerType.Sentinel }))
            {
                Report($"{Addresses} is a Sentinel; set {_options.Spelling["redis-sentinel-master"]}.");
            }
            else if (e.GetBaseException() is RedisServerException or RedisCommandException)
            {
                Report($"{Addresses}: {_problem}");
            }

            if (e is RedisException)
            {
                _ = DiagnoseAsync(connection);

                // The primary may have changed.
                await ((Task)connection.ConfigureAsync()).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
                RefreshTopology(connection);
            }

            return false;
        }
    }

    /// <summary>Logs why servers are disconnected, at most once per <see cref="DiagnosisInterval"/>.</summary>
    private async Task DiagnoseAsync(ConnectionMultiplexer connection)
    {
        if (Interlocked.Exchange(ref _isDiagnosing, 1) == 1)
        {
            return;
        }

        var reason = await RedisDiagnosis.ExplainAsync(connection, _configuration!.ForServers([]), _time, _stop.Token);
        if (reason.Length > 0 && !IsUp)
        {
            Report(reason);
        }

        await Task.Delay(DiagnosisInterval, _time, _stop.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        Volatile.Write(ref _isDiagnosing, 0);
    }

    private void Report(string reason)
    {
        if (Interlocked.Exchange(ref _reported, reason) != reason && !_stop.IsCancellationRequested)
        {
            _log.LogWarning("Cannot use Redis: {Reason}", reason);
        }
    }

    private void RefreshTopology(ConnectionMultiplexer connection) =>
        _cluster = connection.GetServers().Where(s => s.IsConnected).Select(s => s.ClusterConfiguration).FirstOrDefault(c => c is not null);
}
