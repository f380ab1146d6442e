using Konsul.Mesh.Model.Snapshots;
using Konsul.Mesh.Proxy.Core.Configuration;
using Konsul.Mesh.Proxy.Core.Gateways.Caching;
using Konsul.Mesh.Proxy.Core.Gateways.Ingress;
using Konsul.Mesh.Proxy.Core.Identity;
using Konsul.Mesh.Proxy.Core.Listeners;
using Konsul.Mesh.Proxy.Core.Redis;
using Konsul.Mesh.Transport.Buffers;
using Microsoft.Extensions.Logging;

namespace Konsul.Mesh.Proxy.Core.Gateways;

/// <summary>The state that only gateways have: certificate files, sessions and the response cache.</summary>
internal sealed class GatewayModule : IDisposable
{
    private const long MiB = 1024 * 1024;

    /// <summary>About what an idle proxy takes of its memory limit. The cache may have half of the rest.</summary>
    private const long BaseMemory = 32 * MiB;

    private readonly SessionCounter? _sessionCounter;
    private readonly BufferBudget _buffers;

    /// <summary>Null unless the cache had to be made smaller than its option says.</summary>
    private readonly SettingError? _cacheSizeError;

    /// <param name="redis">Stores the sessions; null without Redis.</param>
    public GatewayModule(EngineContext context, RedisLink? redis)
    {
        var (options, metrics) = (context.Options, context.Metrics);
        Files = new FileSecrets(context.Time, context.Log);
        if (redis is not null && options.SessionLifetime > TimeSpan.Zero)
        {
            Sessions = new GatewaySessions(redis, options.SessionLifetime, metrics.Sessions);
            _sessionCounter = new SessionCounter(redis, metrics.Sessions, context.Time);
        }

        _buffers = options.Buffers;
        var cacheRoom = _buffers.IsLimited ? Math.Max(MiB, (_buffers.MemoryLimit - BaseMemory) / 2) : long.MaxValue;
        if (options.ResponseCacheBytes > cacheRoom)
        {
            var reason = $"Its memory limit of {_buffers.MemoryLimit / MiB} MiB leaves the cache {cacheRoom / MiB} MiB.";
            _cacheSizeError = new SettingError(SettingError.Memory, $"a response cache of {options.ResponseCacheBytes / MiB} MiB", reason);
            context.Log.LogWarning("This proxy cannot use {Setting}: {Reason}", _cacheSizeError.Setting, reason);
        }

        if (options.ResponseCacheBytes > 0)
        {
            Cache = new ResponseCache(Math.Min(options.ResponseCacheBytes, cacheRoom), _buffers, metrics.ResponseCache, context.Time);
        }
    }

    /// <summary>The certificates of an ingress gateway's ports, and of a terminating gateway's connections to its services.</summary>
    public FileSecrets Files { get; }

    /// <summary>Null while sessions are off.</summary>
    public GatewaySessions? Sessions { get; }

    /// <summary>Null while caching is off.</summary>
    public ResponseCache? Cache { get; }

    /// <summary>Forgets the files that neither the snapshot nor the gateway's ports use.</summary>
    public void RetireFiles(ProxySnapshot snapshot, IEnumerable<ListenerModel> ports)
    {
        var users = ports.SelectMany(port => port.Ingress?.BasicAuths ?? []).Select(basicAuth => basicAuth.Users);
        var ofPorts = ports.SelectMany(port => port.Ingress?.Secrets ?? []).Concat(users).ToHashSet();
        var ofServices = (snapshot.Gateway?.Outside ?? [])
            .Select(name => snapshot.Clusters.GetValueOrDefault(name)?.Outside)
            .Concat(BackendsWithClientCertificate(snapshot).Select(cluster => cluster.BackendTls))
            .OfType<OutsideRules>()
            .SelectMany(tls => new[] { (tls.CertFile, tls.KeyFile), (tls.CaFile, "") });
        Files.Keep(ofPorts, ofServices);
    }

    public void Sweep() => Files.Refresh();

    /// <summary>Once a second. Stored responses can be fetched again, so they give way to connections and to data in transit.</summary>
    public void YieldMemory()
    {
        if (_buffers.Pressure >= Pressure.Refuse)
        {
            Cache?.EvictHalf();
        }
    }

    /// <summary>Retries the files that have not loaded, so an error clears without traffic.</summary>
    public IEnumerable<SettingError> FindSettingErrors(ProxySnapshot snapshot, IEnumerable<ListenerState> listeners)
    {
        var ofServices = FindServiceFileErrors(snapshot).OfType<SettingError>();
        var ofPorts = listeners
            .SelectMany(listener => listener.Model.Ingress?.Secrets ?? [])
            .Select(secret => secret.Error)
            .OfType<string>()
            .Select(reason => new SettingError(SettingError.Certificate, "a listener's certificate", reason));
        var ofUsers = listeners
            .SelectMany(listener => listener.Model.Ingress?.BasicAuths ?? [])
            .Select(basicAuth => basicAuth.Error)
            .OfType<SettingError>()
            .Distinct();
        return ofServices.Concat(ofPorts).Concat(ofUsers).Concat(_cacheSizeError is null ? [] : [_cacheSizeError]);
    }

    public void Dispose()
    {
        _sessionCounter?.Dispose();
        Cache?.Dispose();
    }

    private static IEnumerable<Cluster> BackendsWithClientCertificate(ProxySnapshot snapshot) =>
        snapshot.Gateway is null ? [] : snapshot.Clusters.Values.Where(cluster => cluster.BackendTls is { CertFile: not "" });

    private static SettingError? FileError(string service, string setting, Func<IFileSecret> load)
    {
        try
        {
            return load().Error is { } reason ? new SettingError(SettingError.Certificate, setting, reason) { Service = service } : null;
        }
        catch (Exception e) when (FileSecrets.IsUnusable(e))
        {
            return new SettingError(SettingError.Certificate, setting, e.Message) { Service = service, FailsCalls = true };
        }
    }

    private IEnumerable<SettingError?> FindServiceFileErrors(ProxySnapshot snapshot)
    {
        foreach (var backend in BackendsWithClientCertificate(snapshot))
        {
            var file = backend.BackendTls!.CertFile;
            yield return FileError(backend.Service, $"the BackendCertFile {file}", () => Files.Certificate(file, file));
        }

        foreach (var name in snapshot.Gateway?.Outside ?? [])
        {
            var cluster = snapshot.Clusters[name];
            if (cluster.Outside is not { CaFile.Length: > 0 } tls)
            {
                continue;
            }

            var service = cluster.Service;
            yield return FileError(service, $"the CAFile {tls.CaFile} of {service}", () => Files.Roots(tls.CaFile));
            if (tls.CertFile.Length > 0)
            {
                var setting = $"the CertFile {tls.CertFile} and KeyFile {tls.KeyFile} of {service}";
                yield return FileError(service, setting, () => Files.Certificate(tls.CertFile, tls.KeyFile));
            }
        }
    }
}
