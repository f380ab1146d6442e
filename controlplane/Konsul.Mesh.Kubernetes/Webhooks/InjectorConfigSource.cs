using k8s.Models;
using Konsul.Mesh.Hosting.Lifecycle;
using Konsul.Mesh.Injection;
using Konsul.Mesh.Kubernetes.Runtime;
using Microsoft.Extensions.Logging;

namespace Konsul.Mesh.Kubernetes.Webhooks;

/// <summary>The injector's current settings. An invalid change leaves the last valid one in force.</summary>
internal sealed class InjectorConfigSource : IDisposable
{
    private const string ConfigMapKey = "config.json";

    private readonly FileWatcher? _watcher;
    private volatile InjectorConfig _ofFile;
    private volatile InjectorConfig? _ofConfigMap;

    public InjectorConfigSource(InjectorConfig config) => _ofFile = config;

    /// <param name="path">Null for the defaults.</param>
    /// <param name="ns">The namespace of the release.</param>
    /// <exception cref="StartupException">The file is invalid.</exception>
    public InjectorConfigSource(string? path, string ns, TimeProvider time, ILogger log)
    {
        _ofFile = path is null ? new InjectorConfig { Server = $"konsul-server.{ns}.svc:8503" } : Read(path);
        _watcher = path is null ? null : new FileWatcher(path, () => Reload(path, log), time);
    }

    /// <summary>Applied to the settings on every read.</summary>
    public Func<InjectorConfig, InjectorConfig> Overlay { get; set; } = config => config;

    public InjectorConfig Current => Overlay(_ofConfigMap ?? _ofFile);

    /// <summary>
    /// Prefers the ConfigMap in this cache to its mounted file, which the kubelet updates up to a minute later. A replica that an upgrade
    /// replaces still receives pods for some seconds, and must give them the new settings.
    /// </summary>
    public void Follow(ResourceCache<V1ConfigMap> configMap, ILogger log) => configMap.Changed += (_, current) =>
    {
        if (current?.Data is not { } data || !data.TryGetValue(ConfigMapKey, out var text))
        {
            _ofConfigMap = null;
            return;
        }

        try
        {
            _ofConfigMap = InjectorConfig.Parse(text);
        }
        catch (InjectionException e)
        {
            log.LogError("ConfigMap {Name} is invalid; keeping the previous configuration: {Reason}", current.Name(), e.Message);
        }
    };

    public void Dispose() => _watcher?.Dispose();

    private static InjectorConfig Read(string path)
    {
        try
        {
            return InjectorConfig.Parse(File.ReadAllText(path));
        }
        catch (Exception e) when (e is InjectionException or IOException or UnauthorizedAccessException)
        {
            throw new StartupException(ExitCode.BadFile, $"--injector-config: {path}: {e.Message}", e);
        }
    }

    private void Reload(string path, ILogger log)
    {
        try
        {
            _ofFile = Read(path);
            log.LogInformation("Injector configuration reloaded.");
        }
        catch (StartupException e)
        {
            log.LogError("Reload failed; keeping the previous configuration: {Reason}", e.Message);
        }
    }
}
