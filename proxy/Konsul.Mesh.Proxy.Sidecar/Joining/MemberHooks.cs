using System.Net;
using Konsul.Mesh.Hosting.Options;
using Konsul.Mesh.Model.Snapshots;
using Konsul.Mesh.Wire.Streaming;

namespace Konsul.Mesh.Proxy.Sidecar.Joining;

/// <summary>How a host takes part in the life of its <see cref="MeshMember"/>. The defaults suit a host that does not.</summary>
internal sealed record MemberHooks
{
    /// <summary>Whether another process serves this instance until the member does, as in a hot restart.</summary>
    public bool HasPredecessor { get; init; }

    /// <summary>Where the host's admin API listens, which the servers are told; null if it has none.</summary>
    public HostPort? AdminAddress { get; init; }

    /// <summary>Where the host serves its metrics; null if nowhere.</summary>
    public IPEndPoint? MetricsAddress { get; init; }

    /// <summary>Whether leaving deregisters the instance. It must not while another process serves it.</summary>
    public Func<bool> OwnsInstance { get; init; } = () => true;

    /// <summary>Whether a successor has taken over. Leaving then does not log out.</summary>
    public Func<bool> IsReplaced { get; init; } = () => false;

    /// <summary>Why the app is unhealthy, or null, for a host that knows. It wakes the registration when that changes.</summary>
    public Func<string?>? AppProblem { get; init; }

    /// <summary>Runs while leaving, once callers have turned away. The app can still call others until it completes.</summary>
    public Func<Task> BeforeDrain { get; init; } = () => Task.CompletedTask;

    /// <summary>The host's own settings that have no effect, which the servers are told.</summary>
    public Func<IEnumerable<SettingError>> FindSettingErrors { get; init; } = () => [];

    /// <summary>Called with each snapshot that is in force, before the member reports ready.</summary>
    public Action<ProxySnapshot> OnApplied { get; init; } = _ => { };

    /// <summary>
    /// Starts the host's background loops once a server has responded. They end at <see cref="MeshMember.Stopping"/>, and their faults
    /// end the member.
    /// </summary>
    public Func<DiscoveryClient, IEnumerable<Task>> StartLoops { get; init; } = _ => [];
}
