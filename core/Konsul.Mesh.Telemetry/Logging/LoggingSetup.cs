using System.Collections.Immutable;
using Konsul.Mesh.Telemetry.Conditions;
using Konsul.Mesh.Telemetry.Metrics;
using Microsoft.Extensions.Logging;

namespace Konsul.Mesh.Telemetry.Logging;

/// <summary>The process's logging: one sink, one level that can be switched while running. Dispose it last, it then writes what is
/// queued.</summary>
public sealed class LoggingSetup : ILoggerProvider
{
    private readonly LogQueue _queue;
    private readonly TimeProvider _time;
    private volatile int _level;
    private ImmutableArray<LogSubscription> _subscriptions = [];

    /// <param name="sink">Usually standard error.</param>
    public LoggingSetup(Stream sink, LogFormat format, LogLevel level, TimeProvider time, MetricRegistry metrics)
    {
        Format = format;
        _level = (int)level;
        _time = time;
        _queue = new LogQueue(sink, format, metrics);
        Conditions = new ConditionRegistry(metrics, time);
        Factory = LoggerFactory.Create(AddTo);
    }

    public ILoggerFactory Factory { get; }

    /// <summary>Gets the conditions of every component that has a logger from <see cref="Factory"/>.</summary>
    public ConditionRegistry Conditions { get; }

    public LogFormat Format { get; }

    /// <summary>The <c>instance_id</c> of JSON lines; null for none.</summary>
    public string? InstanceId { get; init; }

    /// <summary>Takes effect at the next event, everywhere.</summary>
    public LogLevel Level
    {
        get => (LogLevel)_level;
        set => _level = (int)value;
    }

    internal LoggerExternalScopeProvider Scopes { get; } = new();

    internal ImmutableArray<LogSubscription> Subscriptions => _subscriptions;

    /// <summary>Shows every event from now on to one more reader, also those below <see cref="Level"/>.</summary>
    public LogSubscription Follow(LogLevel level, LogFormat format)
    {
        var subscription = new LogSubscription(this, level, format);
        ImmutableInterlocked.Update(ref _subscriptions, static (list, one) => list.Add(one), subscription);
        return subscription;
    }

    internal void Leave(LogSubscription subscription) => ImmutableInterlocked.Update(ref _subscriptions, static (list, one) => list.Remove(one), subscription);

    /// <summary>Makes a host log here and nowhere else.</summary>
    private void AddTo(ILoggingBuilder builder)
    {
        builder.ClearProviders();
        builder.SetMinimumLevel(LogLevel.Trace);
        builder.AddProvider(this);
    }

    public ILogger CreateLogger(string categoryName) => new QueueLogger(categoryName, this, _queue, _time);

    public void Dispose()
    {
        Conditions.Dispose();
        _queue.Dispose();
    }
}
