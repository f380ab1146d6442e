using Konsul.Mesh.Hosting.Admin;
using Konsul.Mesh.Hosting.Lifecycle;
using Konsul.Mesh.Hosting.Options;
using Konsul.Mesh.Telemetry.Conditions;
using Konsul.Mesh.Telemetry.Families;
using Konsul.Mesh.Telemetry.Logging;
using Konsul.Mesh.Telemetry.Metrics;
using Microsoft.Extensions.Logging;

namespace Konsul.Mesh.Hosting;

/// <summary>A program's validated options, logging, metrics, readiness and drain. One per process.</summary>
public sealed class ProgramContext : IDisposable
{
    private readonly OptionSchema _schema;
    private readonly ILogger _log;
    private readonly Condition _reload;
    private readonly Lock _reloading = new();

    internal ProgramContext(OptionSchema schema, ProcessEnvironment environment, OptionValues values, TimeProvider time, string instanceId)
    {
        _schema = schema;
        Environment = environment;
        Values = values;
        Time = time;
        Metrics = new MetricRegistry(time, new MetricRegistryOptions { Version = schema.Version });
        Metrics.IncludeMeters("System.Runtime");
        Mesh = new MeshMetrics(Metrics);
        var format = values.Text(CommonOptions.LogFormat) == "json" ? LogFormat.Json : LogFormat.Text;
        Logging = new LoggingSetup(environment.Error, format, LevelOf(values), time, Metrics) { InstanceId = instanceId };
        Ports = new PortsFile(values.TextOrNull(CommonOptions.PortsFile));
        Drain = new Drain(time);
        _log = Logging.Factory.CreateLogger("Konsul.Mesh.Program");
        _reload = new Condition(_log, "reload", "Correct the configuration and reload it. Until then, a restart would fail.");
    }

    public OptionValues Values { get; }

    public ProcessEnvironment Environment { get; }

    public TimeProvider Time { get; }

    public MetricRegistry Metrics { get; }

    public MeshMetrics Mesh { get; }

    public LoggingSetup Logging { get; }

    public PortsFile Ports { get; }

    public Drain Drain { get; }

    public Readiness Readiness { get; } = new();

    public AdminOptions Admin(HostPort address, TimeSpan drainTimeout) => new(address, Metrics, Readiness, Drain, drainTimeout, Logging);

    /// <summary>From now on SIGTERM and SIGINT drain within <paramref name="drainTimeout"/>, a second one forces, SIGHUP reloads.</summary>
    /// <param name="reload">Gets the new options; not called when they are wrong. May throw <see cref="StartupException"/> to refuse
    /// them.</param>
    public SignalWatcher WatchSignals(TimeSpan drainTimeout, Action<OptionValues>? reload = null) => new(
        drain: () =>
        {
            _log.LogInformation("Shutting down; draining for up to {Timeout}.", drainTimeout);
            _ = Drain.StartAsync(drainTimeout);
        },
        force: Drain.Force,
        reload: () => Reload(reload));

    /// <summary>From now on a changed configuration file is read as at SIGHUP.</summary>
    /// <returns>Null without a file.</returns>
    public FileWatcher? WatchFile(Action<OptionValues> reload) =>
        Values.TextOrNull(CommonOptions.Config) is { } path ? new FileWatcher(path, () => Reload(reload), Time) : null;

    /// <summary>Completes when a drain begins.</summary>
    public Task WhenDrainingAsync()
    {
        var begun = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        Drain.Draining.Register(() => begun.TrySetResult());
        return begun.Task;
    }

    /// <summary>Reloads the options. Invalid ones are logged, and the current configuration is kept.</summary>
    /// <returns>The error, or null on success.</returns>
    public string? Reload(Action<OptionValues>? apply)
    {
        lock (_reloading)
        {
            try
            {
                var arguments = Environment.ReadArguments?.Invoke() ?? Environment.Arguments;
                if (_schema.Parse(Environment with { Arguments = arguments }).Values is { } values)
                {
                    apply?.Invoke(values);
                    Logging.Level = LevelOf(values);
                    _log.LogInformation("Configuration reloaded.");
                }

                _reload.Clear();
                return null;
            }
            catch (Exception e)
            {
                // This runs on a timer or in a signal handler, where any exception would abort the process.
                _log.LogError("Reload failed; keeping the previous configuration: {Reason}", e.Message);
                _reload.Set($"The last reload failed, so the previous configuration stays in use: {e.Message}");
                return e.Message;
            }
        }
    }

    public void Dispose()
    {
        Drain.Dispose();
        Logging.Dispose();
        Metrics.Dispose();
    }

    internal void LogStart()
    {
        _log.LogInformation("Starting {Program} {Version}.", _schema.Program, _schema.Version);
        foreach (var (name, value) in Values.Describe())
        {
            _log.LogDebug("Option {Name} = {Value}", name, value);
        }

        foreach (var warning in Values.Warnings)
        {
            _log.LogWarning("{Warning}", warning);
        }
    }

    private static LogLevel LevelOf(OptionValues values) =>
        LogLevels.TryParse(values.Text(CommonOptions.LogLevel), out var level) ? level : LogLevel.Information;
}
