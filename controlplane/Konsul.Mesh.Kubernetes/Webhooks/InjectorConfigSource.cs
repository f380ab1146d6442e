using Konsul.Mesh.Hosting.Lifecycle;
using Konsul.Mesh.Injection;
using Microsoft.Extensions.Logging;

namespace Konsul.Mesh.Kubernetes.Webhooks;

/// <summary>The injector's current settings. An invalid change to the file leaves the last valid one in force.</summary>
internal sealed class InjectorConfigSource : IDisposable
{
    private readonly FileWatcher? _watcher;
    private volatile InjectorConfig _config;

    public InjectorConfigSource(InjectorConfig config) => _config = config;

    /// <param name="path">Null for the defaults.</param>
    /// <param name="ns">The namespace of the release.</param>
    /// <exception cref="StartupException">The file is invalid.</exception>
    public InjectorConfigSource(string? path, string ns, TimeProvider time, ILogger log)
    {
        _config = path is null ? new InjectorConfig { Server = $"konsul-server.{ns}.svc:8503" } : Read(path);
        _watcher = path is null ? null : new FileWatcher(path, () => Reload(path, log), time);
    }

    /// <summary>Applied to the file's settings on every read.</summary>
    public Func<InjectorConfig, InjectorConfig> Overlay { get; set; } = config => config;

    public InjectorConfig Current => Overlay(_config);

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
            _config = Read(path);
            log.LogInformation("Injector configuration reloaded.");
        }
        catch (StartupException e)
        {
            log.LogError("Reload failed; keeping the previous configuration: {Reason}", e.Message);
        }
    }
}
