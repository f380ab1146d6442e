using Konsul.Mesh.Api.Errors;
using Konsul.Mesh.Api.Replication;
using Konsul.Mesh.Ca;
using Konsul.Mesh.Log;
using Konsul.Mesh.Net;
using Konsul.Mesh.Server.Configuration;
using Konsul.Mesh.Server.Features.Issuers;
using Konsul.Mesh.State.Authority;
using Microsoft.Extensions.Logging;

namespace Konsul.Mesh.Server.Features.Ca;

/// <summary>On the primary datacenter's leader, checks the issuer at intervals, adopts its renewals and records the result.</summary>
internal sealed class IssuerFollower(
    ReplicatedState state, IssuerChoice choice, IssuerAdoption adoption, Func<CaSettings> settings, Func<IPrimaryCa?> primaryCa,
    TimeProvider time, ILogger<IssuerFollower> log)
{
    /// <summary>How often <see cref="FollowAsync"/> is to be called.</summary>
    public static readonly TimeSpan Tick = TimeSpan.FromSeconds(1);

    /// <summary>However long the interval is, this many checks fit into the CA's remaining lifetime, and into a credential's.</summary>
    private const int MinChecksBeforeExpiry = 20;

    private long? _checkedAt;
    private string? _checkedRoot;
    private TimeSpan _pause;
    private int _failures;
    private bool _hasWarnedOfSecondary;

    public async Task FollowAsync(CancellationToken cancellation)
    {
        if (state.Log.Status.Role != LogRole.Leader)
        {
            _checkedAt = null;
            return;
        }

        // A restore can bring in a CA that has already expired.
        var isSameRoot = state.View.Ca?.Active.Id == _checkedRoot;
        var isPausing = isSameRoot && _checkedAt is { } checkedAt && time.GetElapsedTime(checkedAt) < _pause;
        if (isPausing || !choice.HasIssuer || state.View.Ca is not { Rotation: null } ca)
            return;
        if (primaryCa() is { } primary)
        {
            WarnOfSecondary(primary);
            await choice.ClearStatusAsync(cancellation);
            return;
        }

        var status = await CheckAsync(cancellation);
        _failures = status.Problem.Length > 0 ? _failures + 1 : 0;
        (_checkedAt, _checkedRoot) = (time.GetTimestamp(), ca.Active.Id);
        _pause = NextPause(ca);
        LogChange(status);
        await choice.ReportAsync(status, cancellation);
    }

    private async Task<IssuerStatus> CheckAsync(CancellationToken cancellation)
    {
        var recorded = IssuerStatus.Store.Read(state.View);
        if (choice.Current is not { } issuer)
        {
            var lastKnown = recorded ?? throw ApiException.Failed("The issuer has just been removed");
            return lastKnown with { Problem = $"the leader, {state.NodeName}, lacks the issuer's options" };
        }

        var healthy = new IssuerStatus(issuer.Kind, issuer.Description, Problem: "");
        try
        {
            if (await adoption.FetchNextAsync(issuer, settings().Key, isForced: false, cancellation) is { } next)
            {
                // The record comes first, so that no later leader takes this intermediate for a manual import.
                if (recorded is null)
                    await choice.ReportAsync(healthy, cancellation);
                await adoption.PublishAsync(next, settings(), $"a new intermediate from {issuer.Description}", cancellation);
            }

            return healthy;
        }
        catch (ApiException) when (state.View.Ca?.Rotation is not null)
        {
            // An operator has started a rotation meanwhile.
            return recorded ?? healthy;
        }
        catch (Exception e) when (e is IssuerException or ApiException { Status: 409 })
        {
            return healthy with { Problem = e.Message.TrimEnd('.') };
        }
    }

    /// <summary>The first retries come soon, because files are often read while they are being replaced.</summary>
    private TimeSpan NextPause(CaTable ca)
    {
        var interval = settings().Issuer.Interval;
        if (choice.Current?.CredentialLifetime / MinChecksBeforeExpiry is { } keepAlive && keepAlive < interval)
            interval = keepAlive;

        var pause = _failures == 0 ? interval : ExponentialBackoff.Delay(_failures, Tick, interval);
        var remaining = RootDescription.FromDer(ca.Active.Certificate.Span).NotAfter - time.GetUtcNow();
        var longest = remaining / MinChecksBeforeExpiry;
        return remaining > TimeSpan.Zero && longest < pause ? longest : pause;
    }

    private void LogChange(IssuerStatus status)
    {
        if (status == IssuerStatus.Store.Read(state.View))
            return;
        if (status.Problem.Length > 0)
            log.LogWarning("Cannot renew the CA from {Issuer}: {Reason}. The active CA stays in use", status.Description, status.Problem);
        else
            log.LogInformation("Following the CA issuer: {Issuer}", status.Description);
    }

    private void WarnOfSecondary(IPrimaryCa primary)
    {
        if (_hasWarnedOfSecondary)
            return;
        _hasWarnedOfSecondary = true;
        log.LogWarning(
            "The CA issuer is not used unless this datacenter becomes the primary: {Primary} signs this datacenter's root",
            primary.Primary);
    }
}
