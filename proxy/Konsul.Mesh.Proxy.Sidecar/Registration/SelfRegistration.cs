using System.Collections.Immutable;
using System.Net;
using Konsul.Mesh.Hosting.Options;
using Konsul.Mesh.Model;
using Konsul.Mesh.Model.Catalog;
using Konsul.Mesh.Model.Text;
using Konsul.Mesh.Net;
using Konsul.Mesh.Proxy.Control;
using Konsul.Mesh.Proxy.Sidecar.Options;
using Konsul.Mesh.Wire.Streaming;
using Microsoft.Extensions.Logging;

namespace Konsul.Mesh.Proxy.Sidecar.Registration;

/// <summary>
/// The proxy side of anti-entropy (docs/reference/registration-rules.md). It keeps the service in the catalog for as long as the proxy
/// runs. Heartbeats carry the app's health, and the service is registered again whenever the catalog has lost or changed it. A
/// deregistration through the API holds until the proxy restarts.
/// </summary>
internal sealed class SelfRegistration(
    ServiceOptions service, string id, HostAddress address, int inboundPort, ServerApi api, TimeProvider time, ILogger log)
{
    private const int DeregisterAttempts = 3;

    /// <summary>This many conflicts, each within <see cref="ConflictWindow"/> of the last, suggest another proxy.</summary>
    private const int ConflictThreshold = 3;

    private static readonly TimeSpan ConflictWindow = TimeSpan.FromSeconds(30);
    private static readonly TimeSpan ProbeInterval = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan UnhealthyProbeInterval = TimeSpan.FromMilliseconds(250);
    private static readonly TimeSpan HeartbeatInterval = TimeSpan.FromSeconds(2);

    private readonly TaskCompletionSource _registered = NewSignal();
    private readonly TaskCompletionSource _announced = NewSignal();
    private volatile TaskCompletionSource _wake = NewSignal();
    private volatile ServiceOptions _service = service;
    private volatile int _inboundPort = inboundPort;
    private volatile bool _isStale = true;
    private RegistrationVersion _version;
    private int _failures;
    private string? _reported;
    private long _reportedAt;
    private (int Count, long At) _conflicts;
    private volatile bool _isStandby;

    /// <summary>Whether the port to announce was given.</summary>
    public bool AnnouncesPort => _service.Gateway is not { Listen.Port: 0 };

    /// <summary>Called after every registration, with the node that holds it.</summary>
    public required Action<string?> OnRegistered { get; init; }

    /// <summary>Why the proxy cannot take traffic; null when it can. Peers must not learn of a port before it is served.</summary>
    public required Func<string?> Unavailability { get; init; }

    /// <summary>Why the app on a port is unhealthy; null when it is healthy.</summary>
    public Func<int, TimeProvider, CancellationToken, Task<string?>> Probe { get; set; } = service.HttpCheck is { } check
        ? new AppHttpCheck(check, service.SocketPath).CheckAsync
        : (port, clock, cancellation) => AppProbe.CheckAsync(port, service.SocketPath, clock, cancellation);

    /// <summary>False if every change of health is announced with <see cref="Wake"/>.</summary>
    public bool PollsHealth { get; init; } = true;

    public OptionSpelling Spelling { get; init; } = OptionSpelling.Flags;

    /// <summary>The name of the user to which the sidecar is tied; null for none.</summary>
    public string? AppUser { get; init; }

    /// <summary>Where the proxy serves its metrics; null if nowhere.</summary>
    public IPEndPoint? MetricsAddress { get; init; }

    /// <summary>Completes at the first successful registration.</summary>
    public Task Registered => _registered.Task;

    /// <summary>Completes after the first attempt to tell the servers that the proxy takes traffic, whatever its outcome.</summary>
    public Task Announced => _announced.Task;

    /// <summary>Why the servers keep the instance out of the catalog; null if they do not.</summary>
    public string? Rejection { get; private set; }

    public bool IsDeregistered { get; private set; }

    private string HealthyOutput => _service switch
    {
        { Gateway: not null } => "The gateway is ready.",
        { IsCallerOnly: true } => "The sidecar is ready.",
        _ => "The app accepts connections.",
    };

    private bool IsHoldingOff => api.Discovery?.Pacer.HoldOff > TimeSpan.Zero;

    private bool IsPaced => IsHoldingOff || api.Keepalive.PacesHeartbeats;

    /// <summary>Reports a change now instead of at the next probe.</summary>
    public void Wake() => _wake.TrySetResult();

    /// <summary>Registers another inbound port.</summary>
    public void MoveTo(int port)
    {
        if (_inboundPort != port)
            (_inboundPort, _isStale) = (port, true);
    }

    /// <summary>Keeps an allotted port, which is now bound, for later registrations.</summary>
    public void KeepPort(int port) => Interlocked.CompareExchange(ref _inboundPort, port, 0);

    /// <summary>Registers other upstreams or another protocol.</summary>
    public void Change(string protocol, ImmutableArray<UpstreamOption> upstreams)
    {
        var now = _service;
        if (now.Protocol != protocol || !now.Upstreams.SequenceEqual(upstreams))
            (_service, _isStale) = (now with { Protocol = protocol, Upstreams = upstreams }, true);
    }

    /// <summary>Runs until cancelled.</summary>
    public async Task RunAsync(CancellationToken cancellation)
    {
        api.Keepalive.HeartbeatRefused += Wake;
        try
        {
            while (!IsDeregistered)
            {
                var wake = _wake = NewSignal();
                var pause = await SyncAsync(cancellation);
                await Pause.UntilAsync(wake.Task, pause, _failures == 0 ? time.OnSharedTick() : time, cancellation);
            }
        }
        finally
        {
            api.Keepalive.Heartbeat = null;
        }

        await Task.Delay(Timeout.InfiniteTimeSpan, time, cancellation);
    }

    /// <summary>At exit, so that peers stop sending before the listener closes. If no server takes it, the leader reaps the entry.</summary>
    public async Task DeregisterAsync(CancellationToken cancellation)
    {
        if (_isStandby)
            return;
        var result = default(ApiResult);
        for (var attempt = 0; attempt < DeregisterAttempts && result.IsServerFault; attempt++)
            result = await api.DeregisterAsync(id, _version, cancellation);
        if (!result.IsSuccess && result.Status != HttpStatusCode.NotFound)
            log.LogWarning("{Id} could not be deregistered: {Reason}", id, result.Reason);
    }

    private static TaskCompletionSource NewSignal() => new(TaskCreationOptions.RunContinuationsAsynchronously);

    /// <returns>The time until the next round.</returns>
    private async Task<TimeSpan> SyncAsync(CancellationToken cancellation)
    {
        if (await address.RefreshAsync(cancellation))
        {
            log.LogWarning("This host's address has changed to {Address}; registering {Id} there.", address.Current, id);
            _isStale = true;
        }

        var unavailability = Unavailability();
        var problem = unavailability ?? address.Problem ?? (_service.Gateway is null ? await Probe(_service.Port, time, cancellation) : null);
        var status = problem is null ? "passing" : "critical";
        var output = problem ?? HealthyOutput;

        // Before the calls too, so that keepalives never vouch for health that a stalled request is about to withdraw.
        UpdateKeepalive();
        if (!_isStale && _failures > 0 && status == _reported && api.Keepalive.AcceptedFor > TimeSpan.Zero)
            Succeeded(status);
        if (!_isStale && (status != _reported || (_failures > 0 && !IsPaced) || UntilHeartbeat() <= TimeSpan.Zero))
            await HeartbeatAsync(status, output, cancellation);
        if (_isStale && !IsDeregistered)
            await RegisterAsync(status, cancellation);
        UpdateKeepalive();
        if (unavailability is null)
            _announced.TrySetResult();

        return _failures > 0 ? BackoffPolicy.Delay(Math.Min(_failures, 5), SystemRandom.Instance)
            : problem is not null ? UnhealthyProbeInterval
            : !PollsHealth && UntilHeartbeat() is var left && left > ProbeInterval ? left
            : ProbeInterval;

        void UpdateKeepalive() => api.Keepalive.Heartbeat =
            new() { ModifyIndex = _isStale ? 0 : _version.ModifyIndex, Passing = problem is null, Output = output };
    }

    /// <summary>The time until an unchanged heartbeat must be sent over HTTP.</summary>
    private TimeSpan UntilHeartbeat()
    {
        if (IsHoldingOff && !api.Discovery!.Pacer.IsRefused)
            return HeartbeatInterval;

        // With some slack, or a timer that fires early would add a whole probe interval.
        var interval = IsPaced ? api.Keepalive.HeartbeatValidity : HeartbeatInterval * 0.9;
        return TimeSpan.FromTicks(Math.Max(api.Keepalive.AcceptedFor.Ticks, (interval - time.GetElapsedTime(_reportedAt)).Ticks));
    }

    private async Task RegisterAsync(string status, CancellationToken cancellation)
    {
        // Cleared before the definition is read, so that a concurrent change is sent next time.
        _isStale = false;
        _reportedAt = time.GetTimestamp();
        var body = RegistrationBody.Create(_service, id, address.Current, _inboundPort, status);
        RegistrationBody.AddProxyMeta(body, ProxyMetadata());
        var result = await api.RegisterAsync(body, _version, cancellation);
        if (!result.IsSuccess)
        {
            _isStale = true;
            Failed("Registration", result);
            return;
        }

        log.LogInformation(
            "Registered {Id} ({Service}) at {Address} on node {Node}: {Status}.", id, _service.Name, address.Current, result.Node, status);
        _version = result.Version ?? _version with { ModifyIndex = 0 };
        Succeeded(status);
        OnRegistered(result.Node);
        _registered.TrySetResult();
    }

    private IEnumerable<(string Key, string Value)> ProxyMetadata()
    {
        if (AppUser is not null)
            yield return (ProxyMeta.AppUserKey, AppUser);
        if (_service.IsCallerOnly)
            yield return (ProxyMeta.CallerOnlyKey, "true");
        if (MetricsAddress is not null && ListenAddress.AsDialed(MetricsAddress, address.Current) is { } target)
            yield return (ProxyMeta.MetricsAddressKey, target);
    }

    private async Task HeartbeatAsync(string status, string output, CancellationToken cancellation)
    {
        // The interval runs from the request, so that a slow response does not delay the next heartbeat further.
        _reportedAt = time.GetTimestamp();
        var result = await api.HeartbeatAsync(RegistrationBody.CheckId(id), status, output, _version, cancellation);
        if (result.IsSuccess && result.Version is not null)
        {
            if (status != _reported)
                log.LogInformation("{Id} is now {Status}: {Output}", id, status, output);
            Succeeded(status);
        }
        else if (result.Status == HttpStatusCode.Conflict)
        {
            _conflicts = (time.GetElapsedTime(_conflicts.At) < ConflictWindow ? _conflicts.Count + 1 : 1, time.GetTimestamp());
            if ((_isStandby || _conflicts.Count >= ConflictThreshold) && await TryStandByAsync(cancellation))
                (_reported, _failures) = (status, 0);
            else
                _isStale = true;
        }
        else if (result.IsSuccess || result.Status == HttpStatusCode.NotFound)
        {
            _isStale = true;
        }
        else
        {
            Failed("Heartbeat", result);
        }
    }

    /// <summary>Leaves the entry to a live proxy at another endpoint. The two processes of a hot restart share theirs.</summary>
    private async Task<bool> TryStandByAsync(CancellationToken cancellation)
    {
        var app = await api.InstanceHealthAsync(id, cancellation);
        var proxy = _service.Gateway is null ? await api.InstanceHealthAsync(RegistrationBody.SidecarId(id), cancellation) : app;
        if (app is null || proxy is null)
            return _isStandby;
        var check = app["Checks"]?.AsArray().FirstOrDefault(c => (string?)c?["CheckID"] == RegistrationBody.CheckId(id));
        if (check is null || (string?)check["Output"] == LivenessChecks.NoHeartbeat || proxy["Service"] is not { } entry)
            return false;
        var owner = new HostPort((string?)entry["Address"] ?? "", (int?)entry["Port"] ?? 0);
        if (owner.Host == address.Current && (_inboundPort == 0 || owner.Port == _inboundPort))
            return false;

        Rejection = $"{id} is registered on this node by another proxy, at {owner}; "
            + $"choose another {Spelling["service-id"]} or {Spelling["node"]}, "
            + $"and share no {Spelling["cache-dir"]}, which keeps a generated ID";
        if (!_isStandby)
            log.LogError("Registration conflict: {Reason}", Rejection);
        return _isStandby = true;
    }

    private void Succeeded(string status) => (_reported, _failures, Rejection, _isStandby) = (status, 0, null, false);

    private void Failed(string call, ApiResult result)
    {
        if (result.Status == HttpStatusCode.Gone)
        {
            (IsDeregistered, Rejection) = (true, "deregistered through the API; restart the proxy to register again");
            log.LogWarning("{Id} was deregistered through the API; restart the proxy to register it again.", id);
            return;
        }

        if (result.Status is HttpStatusCode.BadRequest or HttpStatusCode.Forbidden)
            Rejection = result.Reason;
        log.Log(BackoffPolicy.LevelOf(++_failures), "{Call} failed: {Reason}", call, result.Reason);
    }
}
