using Konsul.Mesh.Api.Errors;
using Konsul.Mesh.Api.Replication;
using Konsul.Mesh.Ca.Rotation;
using Konsul.Mesh.Log;
using Konsul.Mesh.Server.Configuration;
using Konsul.Mesh.Server.Features.Issuers;
using Konsul.Mesh.Server.Scheduling;
using Konsul.Mesh.State;
using Konsul.Mesh.State.Authority;
using Konsul.Mesh.State.Events;
using Microsoft.Extensions.Logging;

namespace Konsul.Mesh.Server.Features.Ca;

/// <summary>
/// On the leader, advances root rotations and starts automatic ones. Every step follows from the replicated state and is a compare-and-set,
/// so a new leader continues within a second and a deposed one changes nothing.
/// </summary>
internal sealed class RootRotation : IAsyncDisposable
{
    private static readonly TimeSpan CheckInterval = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan WarningInterval = TimeSpan.FromHours(1);

    /// <summary>How long after a start or a step the clock is trusted to add or remove a root; one leaf lifetime if that is less.</summary>
    private static readonly TimeSpan ClockProbation = TimeSpan.FromMinutes(10);

    private readonly CancellationTokenSource _stopping = new();
    private readonly RotationStatusReader _status = new();
    private readonly ReplicatedState _state;
    private readonly CaManager _authority;
    private readonly RootPublisher _roots;
    private readonly RootRepair _repair;
    private readonly ClockMonitor _clock;
    private readonly BundlePropagation _propagation;
    private readonly IssuerChoice _issuers;
    private readonly Func<CaSettings> _settings;
    private readonly Func<string, CancellationToken, Task<bool>> _isTrustedRemotely;
    private readonly TimeProvider _time;
    private readonly ILogger _log;
    private DateTimeOffset _warnedAt;
    private Task _loop = Task.CompletedTask;
    private TaskCompletionSource _woken = NewSignal();

    /// <param name="isTrustedRemotely">Whether other datacenters have a root, given its ID and whether it is an intermediate.</param>
    public RootRotation(
        ReplicatedState state, CaManager authority, RootPublisher roots, RootRepair repair, BundlePropagation propagation,
        IssuerChoice issuers, Func<CaSettings> settings, Func<string, CancellationToken, Task<bool>> isTrustedRemotely,
        TimeProvider time, ILogger<RootRotation> log)
    {
        _issuers = issuers;
        (_state, _authority, _roots, _propagation) = (state, authority, roots, propagation);
        (_settings, _isTrustedRemotely, _time, _log) = (settings, isTrustedRemotely, time, log);
        (_repair, _clock) = (repair, new ClockMonitor(time, log));
    }

    public void Start()
    {
        _state.Changed += OnChanged;
        _loop = Task.Run(RunAsync);
    }

    public async ValueTask DisposeAsync()
    {
        _state.Changed -= OnChanged;
        await _stopping.CancelAsync();
        await _loop;
        _stopping.Dispose();
    }

    private static TaskCompletionSource NewSignal() => new(TaskCreationOptions.RunContinuationsAsynchronously);

    private void OnChanged(StateChange change)
    {
        if (change.Restored || change.Topics.Contains(Topic.CaRoots))
            Volatile.Read(ref _woken).TrySetResult();
    }

    private async Task RunAsync()
    {
        while (!_stopping.IsCancellationRequested)
        {
            var woken = Volatile.Read(ref _woken);
            try
            {
                if (_state.Log.Status.Role == LogRole.Leader && _authority.IsOpen && _state.View.Ca is { } ca)
                    await AdvanceAsync(ca);
                else
                    _clock.Read();
                await woken.Task.WaitAsync(_time.UntilNextRound(CheckInterval), _time, _stopping.Token);
                Volatile.Write(ref _woken, NewSignal());
            }
            catch (Exception e) when (e is TimeoutException or OperationCanceledException || _stopping.IsCancellationRequested)
            {
                // Time for the next check, or shutting down.
            }
            catch (Exception e)
            {
                // Usually another server won the compare-and-set or is the leader now.
                var (level, error) = e is ApiException ? (LogLevel.Information, null) : (LogLevel.Error, e);
                _log.Log(level, error, "CA rotation step failed and will be retried: {Reason}", e.Message);
                await Task.Delay(CheckInterval, _time, _stopping.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            }
        }
    }

    private async Task AdvanceAsync(CaTable ca)
    {
        var acknowledged = await IsAcknowledgedAsync(ca);
        var settings = _settings();
        var policy = settings.PolicyFor(ca.Active);
        var (now, steadyFor) = _clock.Read();
        var status = _status.Read(ca, now, acknowledged) with { HasIssuer = _issuers.HasIssuer };

        // No leaf outlasts the active root, which an issuer can make shorter than the leaves' own lifetime.
        var rootLifetime = status.Active.NotAfter - status.Active.NotBefore;
        status = status with { IsClockSteady = steadyFor >= ClockProbation || steadyFor >= settings.LeafTtl || steadyFor >= rootLifetime };
        if (await _repair.TryRepairAsync(ca, status, settings, _stopping.Token))
            return;
        WarnOfExpiry(status, policy);
        var step = RotationPlanner.Next(status, policy);
        switch (step.Action)
        {
            case RotationAction.Publish:
                await _roots.PublishAsync(settings, step.Reason, force: status.Now >= status.Active.NotAfter, null, _stopping.Token);
                break;
            case RotationAction.Activate:
                var until = policy.TrustUntil(status.Active, status.Now);
                await _state.ProposeAsync(
                    new ActivateRoot { RootId = step.RootId, At = status.Now, OldTrustedUntil = until, Cas = ca.Revision },
                    _stopping.Token);
                _log.LogInformation(
                    "Activated CA root {RootId} ({Reason}); root {OldId} is trusted until {Until:u}",
                    step.RootId, step.Reason, ca.Active.Id, until);
                break;
            case RotationAction.Remove:
                await _state.ProposeAsync(new RemoveRoot { RootId = step.RootId, At = status.Now, Cas = ca.Revision }, _stopping.Token);
                _log.LogInformation("Removed CA root {RootId} from the trust bundle: {Reason}", step.RootId, step.Reason);
                break;
        }
    }

    private async Task<bool> IsAcknowledgedAsync(CaTable ca) =>
        ca.Roots.FirstOrDefault(r => r.Id == ca.Rotation?.RootId) is { } root
        && await _propagation.MissingAsync(ca.Index, _stopping.Token) is (0, 0)
        && await _isTrustedRemotely(root.Id, _stopping.Token);

    private void WarnOfExpiry(RotationStatus status, RotationPolicy policy)
    {
        if (!status.Active.IsIntermediate || status.Pending is not null || (status.Now - _warnedAt).Duration() < WarningInterval)
            return;
        if (status.HasIssuer && IssuerHealth.Read(_state.View)?.IsOverdue(status.Now) == true)
        {
            _warnedAt = status.Now;
            _log.LogWarning(
                "The issuer has not renewed the CA, which expires at {NotAfter:u}. Calls in the mesh fail from then on",
                status.Active.NotAfter);
        }
        else if (!status.HasIssuer && status.Now >= policy.WarnAt(status.Active))
        {
            _warnedAt = status.Now;
            _log.LogWarning(
                "The imported CA expires at {NotAfter:u}. Import its successor before {Until:u}, or a generated root will replace it",
                status.Active.NotAfter, policy.RenewAt(status.Active));
        }
    }
}
