using Konsul.Mesh.Hosting.Admin;
using Konsul.Mesh.Identity;
using Konsul.Mesh.Model.Snapshots;
using Konsul.Mesh.Net;
using Konsul.Mesh.Proxy.Control;
using Konsul.Mesh.Proxy.Sidecar.Gateways;
using Konsul.Mesh.Proxy.Sidecar.Registration;
using Konsul.Mesh.Proxy.Sidecar.Reporting;
using Konsul.Mesh.Wire.Streaming;
using Microsoft.AspNetCore.Http;

namespace Konsul.Mesh.Proxy.Sidecar.Joining;

/// <summary>A sidecar's externally visible state: readiness, liveness and metrics.</summary>
internal sealed class SidecarState(MemberContext context, ServerTrust trust, AclLogin? login) : IDisposable
{
    private static readonly TimeSpan PollInterval = TimeSpan.FromSeconds(1);

    /// <summary>A proxy that serves from its cache is ready without servers.</summary>
    private static readonly TimeSpan AnnouncementTimeout = TimeSpan.FromSeconds(2);

    private readonly ReadinessCondition _identity = context.Readiness.Add("identity", "no certificate yet");
    private readonly ReadinessCondition _snapshot = context.Readiness.Add("snapshot", "no configuration yet");
    private readonly ReadinessCondition _memory = Met(context.Readiness.Add("memory"));
    private readonly ReadinessCondition _registration = Met(context.Readiness.Add("registration"));
    private readonly ReadinessCondition _inbound = Met(context.Readiness.Add("inbound"));
    private readonly ReadinessCondition _upstreams = Met(context.Readiness.Add("upstreams"));
    private readonly ReadinessCondition _catalog = Met(context.Readiness.Add("catalog"));
    private readonly TaskCompletionSource _serving = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly List<IDisposable> _owned = [];
    private readonly CertificateNameMonitor _names = new(context.Time);
    private volatile DiscoveryClient? _discovery;
    private volatile IdentityClient? _certificates;

    /// <summary>Null while nothing is registered by this process.</summary>
    public SelfRegistration? Registration { get; private set; }

    /// <summary>Completes when there is an identity and a configuration in force: the sidecar can take traffic.</summary>
    public Task Serving => _serving.Task;

    /// <summary>Why this system can carry no traffic under the configuration in force; null when it can.</summary>
    public string? Obstacle { get; private set; }

    /// <summary>Why the app cannot reach an upstream's port, or null. The proxy is then not ready, but still serves its callers.</summary>
    public Func<string?> FindUnreachableUpstream { get; set; } = () => null;

    /// <summary>Why peers must not send traffic here; null when they may.</summary>
    public string? Unavailability
    {
        get
        {
            if (!_inbound.IsMet)
                return "The proxy is draining.";
            if (Obstacle is { } obstacle)
                return $"The proxy cannot carry traffic: {obstacle}.";
            if (!Serving.IsCompleted)
                return "The proxy is not ready yet.";
            return _identity.IsMet ? null : "The proxy's certificate has expired.";
        }
    }

    /// <summary>
    /// Why retrying will not bring the proxy back; null while it may. Unreachable servers are no such reason. Nor is a deregistration,
    /// which a restart would undo.
    /// </summary>
    public string? LivenessFailure => _identity.IsMet || Registration is { IsDeregistered: true } ? null
        : trust.LastRefusal is { } refusal ? $"no valid certificate, and the server is not trusted: {refusal}"
        : login is { IsUnavailable: true } ? null
        : (_certificates?.Denial ?? Registration?.Rejection) is { } denial
            ? $"no valid certificate, and the servers refuse to issue one: {denial}"
        : null;

    public DiscoveryState Discovery => _discovery?.State ?? DiscoveryState.Initial;

    public Task WriteLivenessAsync(HttpContext http) => LivenessFailure is { } reason
        ? PlainResponse.WriteAsync(http, 503, $"not live: {reason}\n")
        : PlainResponse.WriteAsync(http, "alive\n");

    /// <summary>Readiness then waits until the servers know that the proxy serves, so that a ready instance can be called.</summary>
    public void Watch(SelfRegistration registration)
    {
        Registration = registration;
        _catalog.NotMet("the servers do not know yet that the proxy serves");
        _ = AwaitAnnouncementAsync(registration);
    }

    /// <summary>Takes the instance out of its callers' load balancing, for good. Listeners stay open.</summary>
    public void Withdraw()
    {
        _inbound.NotMet("draining");
        Registration?.Wake();
    }

    /// <summary>Ends the backoff of the loops that wait for a server or a registration.</summary>
    public void RetryNow()
    {
        _discovery?.RetryNow();
        _certificates?.RetryNow();
        Registration?.Wake();
    }

    /// <inheritdoc cref="DiscoveryClient.RetryRejected"/>
    public void RetryRejected() => _discovery?.RetryRejected();

    public void Watch(IdentityClient identity)
    {
        _certificates = identity;
        identity.Changed += _ => UpdateReadiness(identity);
        _owned.Add(context.Time.OnSharedTick().CreateTimer(_ => UpdateReadiness(identity), null, PollInterval, PollInterval));
        _owned.Add(context.Metrics.Snapshot.ObserveIdentityExpiry(() => identity.RemainingLife));
    }

    public void Watch(DiscoveryClient discovery)
    {
        _discovery = discovery;
        _owned.Add(context.Metrics.Snapshot.ObserveConfig(() =>
            discovery.Snapshot is { Version: > 0 } snapshot
                ? (snapshot.Service, ConfigVersion.Of(Discovery.Types, snapshot, Discovery.Configuration.Directory))
                : null));
        _owned.Add(context.Metrics.Snapshot.ObserveRevisions(() => (discovery.Snapshot.Service, Discovery.Configuration.Revisions)));
        var started = context.Time.GetUtcNow();
        _owned.Add(context.Metrics.Snapshot.ObserveAge(() => context.Time.GetUtcNow() - (Discovery.LastContact ?? started)));
    }

    /// <param name="obstacle">See <see cref="Obstacle"/>.</param>
    public void Applied(ProxySnapshot snapshot, string? obstacle = null)
    {
        context.Metrics.Snapshot.Version.Set(snapshot.Version);
        if (snapshot.Gateway is { Ingress: [var first, ..] } && Registration is { AnnouncesPort: false } registration)
        {
            // Register a bound port, so that clients that find the gateway through DNS can connect.
            registration.MoveTo(first.Port);
        }

        if (snapshot is { Gateway: null, Inbound: { } inbound })
        {
            Registration?.KeepPort(inbound.Port);
        }

        _names.Require(snapshot.Gateway?.Names ?? []);
        _names.RenewIfNeeded(_certificates!);
        Obstacle = obstacle;
        if (obstacle is not null)
        {
            _snapshot.NotMet(obstacle);
            return;
        }

        UpdateUpstreams();
        _memory.Met();
        _snapshot.Met();
        UpdateServing();
    }

    public void Dispose() => _owned.ForEach(o => o.Dispose());

    private static ReadinessCondition Met(ReadinessCondition condition)
    {
        condition.Met();
        return condition;
    }

    private async Task AwaitAnnouncementAsync(SelfRegistration registration)
    {
        await Serving;
        await registration.Announced.WaitAsync(AnnouncementTimeout, context.Time).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        _catalog.Met();
    }

    private void UpdateServing()
    {
        if (_identity.IsMet && _snapshot.IsMet && _serving.TrySetResult())
        {
            Registration?.Wake();
        }
    }

    private void UpdateUpstreams()
    {
        if (FindUnreachableUpstream() is { } reason)
        {
            _upstreams.NotMet(reason);
        }
        else
        {
            _upstreams.Met();
        }
    }

    private void UpdateReadiness(IdentityClient identity)
    {
        _names.RenewIfNeeded(identity);

        // A token that expires while no login is possible is part of an outage, which the proxy rides out on its last configuration.
        var denial = login is { IsUnavailable: true } ? null : Registration?.Rejection ?? Discovery.Denial;
        if ((login?.Refusal ?? denial) is { } reason)
        {
            _registration.NotMet(reason);
        }
        else
        {
            _registration.Met();
        }

        if (Discovery is { Version: 0, Shortfall: { } shortfall })
        {
            _memory.NotMet(shortfall);
        }
        else
        {
            _memory.Met();
        }

        UpdateUpstreams();
        if (identity.RemainingLife is not { } left)
        {
            return;
        }

        if (left > TimeSpan.Zero)
        {
            _identity.Met();
            UpdateServing();
        }
        else
        {
            _identity.NotMet("the certificate expired and could not be renewed");
        }
    }
}
