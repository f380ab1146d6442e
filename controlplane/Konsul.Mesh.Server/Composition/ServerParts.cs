using Konsul.Mesh.Api.Features.Registration;
using Konsul.Mesh.Hosting;
using Konsul.Mesh.Hosting.Admin;
using Konsul.Mesh.Hosting.Lifecycle;
using Konsul.Mesh.Model;
using Konsul.Mesh.Server.Http.Overload;
using Konsul.Mesh.Telemetry.Families;
using Konsul.Mesh.Telemetry.Logging;
using Konsul.Mesh.Telemetry.Metrics;

namespace Konsul.Mesh.Server.Composition;

/// <summary>The server's host dependencies. Tests supply their own clock and sinks.</summary>
internal sealed record ServerParts(
    TimeProvider Time, MetricRegistry Metrics, MeshMetrics Mesh, LoggingSetup Logging, Readiness Readiness, Drain Drain, IRandom Random)
{
    /// <summary>Reloads the options, as SIGHUP does. Returns the error, or null.</summary>
    public Func<string?> Reload { get; init; } = static () => null;

    /// <summary>The definitions last read from the configuration files.</summary>
    public Func<StaticDefinitions> Declared { get; init; } = static () => StaticDefinitions.Empty;

    public PoolAccess Pool { get; init; } = PoolAccess.Shared;

    public IReadOnlyDictionary<string, string> Variables { get; init; } = new Dictionary<string, string>();

    public static ServerParts Of(ProgramContext context, Func<StaticDefinitions> declared) =>
        new(context.Time, context.Metrics, context.Mesh, context.Logging, context.Readiness, context.Drain, SystemRandom.Instance)
        { Reload = () => context.Reload(null), Declared = declared, Variables = context.Environment.Variables };
}
