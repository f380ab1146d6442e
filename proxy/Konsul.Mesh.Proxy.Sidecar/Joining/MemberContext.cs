using Konsul.Mesh.Hosting.Admin;
using Konsul.Mesh.Telemetry.Conditions;
using Konsul.Mesh.Telemetry.Families;
using Microsoft.Extensions.Logging;

namespace Konsul.Mesh.Proxy.Sidecar.Joining;

/// <summary>What a member of the mesh takes from its host. None of it needs to be unique in the process.</summary>
/// <param name="Readiness">Gets the conditions under which the member can take traffic.</param>
internal sealed record MemberContext(ILoggerFactory Loggers, MeshMetrics Metrics, Readiness Readiness, TimeProvider Time)
{
    /// <summary>Where the conditions that are sent to <see cref="Loggers"/> arrive. The member reports them to the servers.</summary>
    public ConditionRegistry? Conditions { get; init; }
}
