using System.Diagnostics.CodeAnalysis;
using System.Globalization;
using Konsul.Mesh.AspNetCore.Membership;
using Konsul.Mesh.Proxy.Core.Outbound;

namespace Konsul.Mesh.AspNetCore;

/// <summary>
/// The one member of an app. An app that calls <c>BuildServiceProvider()</c> during its setup has several containers, and all of them share
/// this object. The first that needs the mesh starts the member. When the host starts, its own container replaces that member, because only
/// it has the app's server and health checks. Thread-safe.
/// </summary>
[SuppressMessage("Design", "CA1001", Justification = "The container that started a run disposes it.")]
internal sealed class SharedMember
{
    private readonly Lock _lock = new();
    private volatile MemberRun? _run;

    /// <summary>Tells this instance from others on its node.</summary>
    public string ProcessSuffix { get; } = Guid.NewGuid().ToString("N", CultureInfo.InvariantCulture)[..8];

    public UpstreamPorts Upstreams { get; } = new();

    public bool HasStarted => _run is not null;

    /// <summary>Null until it has joined.</summary>
    public InProcessDialer? Dialer => _run?.Dialer;

    /// <param name="replaces">Whether the member of another container must give way.</param>
    public MemberRun Start(AppSettings settings, IServiceProvider services, bool replaces)
    {
        lock (_lock)
        {
            if (_run is null || (replaces && _run.Settings != settings))
            {
                _run = new MemberRun(settings, services, Upstreams, predecessor: _run);
            }

            return _run;
        }
    }

    /// <summary>Disposes the member if it belongs to this container.</summary>
    public ValueTask ReleaseAsync(AppSettings settings)
    {
        lock (_lock)
        {
            if (_run is not { } run || run.Settings != settings)
            {
                return ValueTask.CompletedTask;
            }

            _run = null;
            return run.DisposeAsync();
        }
    }
}
