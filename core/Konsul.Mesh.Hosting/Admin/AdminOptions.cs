using Konsul.Mesh.Hosting.Lifecycle;
using Konsul.Mesh.Hosting.Options;
using Konsul.Mesh.Model.Text;
using Konsul.Mesh.Telemetry.Logging;
using Konsul.Mesh.Telemetry.Metrics;
using Microsoft.Extensions.Logging;

namespace Konsul.Mesh.Hosting.Admin;

/// <summary>The admin endpoint's settings and dependencies.</summary>
/// <param name="Address">Where to listen; port 0 asks for a free one.</param>
/// <param name="DrainTimeout">For <c>POST /drain</c>.</param>
/// <param name="Logging">A <see cref="LoggingSetup"/> also gets the <c>/log-level</c> routes.</param>
public sealed record AdminOptions(
    HostPort Address, MetricRegistry Metrics, Readiness Readiness, Drain Drain, TimeSpan DrainTimeout, ILoggerProvider Logging)
{
    public AdminAccess Access { get; init; } = new();

    public BrowserGuard Browsers { get; init; } = new([]);

    public OptionSpelling Spelling { get; init; } = OptionSpelling.Flags;
}
