using System.Collections.Concurrent;
using Konsul.Mesh.Api.Features.Registration;
using Konsul.Mesh.Api.Scheduling;
using Konsul.Mesh.Model;
using Konsul.Mesh.Model.Catalog;
using Konsul.Mesh.Net;

namespace Konsul.Mesh.Api.Features.HealthChecks;

/// <summary>
/// Runs a node's active checks, staggered and at most <see cref="MaxConcurrent"/> at once. The interval counts from the start of the
/// previous probe. Reports status changes and failure reasons.
/// </summary>
internal sealed class ProbeRunner(
    DeadlineScheduler scheduler, IReadOnlyDictionary<string, IProbe> probes, CheckReporter reporter, IRandom random, TimeProvider time, CancellationToken stopping)
    : IDisposable
{
    public const int MaxConcurrent = 64;
    public static readonly TimeSpan DefaultTimeout = TimeSpan.FromSeconds(10);
    public static readonly TimeSpan DefaultScriptTimeout = TimeSpan.FromSeconds(30);

    /// <summary>The maximum probe interval for a check that has not passed since it was registered.</summary>
    public static readonly TimeSpan EagerInterval = TimeSpan.FromMilliseconds(500);

    /// <summary>How long the faster probing lasts, in case the instance never comes up.</summary>
    public static readonly TimeSpan EagerPeriod = TimeSpan.FromMinutes(5);

    /// <summary>Throttles output updates while the status is unchanged, as in Consul, because some output differs on every probe.</summary>
    public static readonly TimeSpan ReasonInterval = TimeSpan.FromMinutes(5);

    private readonly ConcurrentDictionary<string, ProbeState> _states = new(StringComparer.Ordinal);
    private readonly SemaphoreSlim _slots = new(MaxConcurrent);

    /// <param name="check">New, or changed in the catalog.</param>
    /// <param name="recovered">The check predates this process, so its first probe is staggered.</param>
    public void Updated(HealthCheck check, bool recovered)
    {
        if (!probes.ContainsKey(check.Type))
            return;
        if (_states.TryGetValue(check.CheckId, out var known) && known.Check.Definition == check.Definition)
        {
            known.Check = check;
            return;
        }

        var state = new ProbeState(check, time.GetTimestamp());
        _states[check.CheckId] = state;
        Schedule(state, recovered ? Interval(state) * random.NextDouble() : TimeSpan.Zero);
    }

    /// <summary>Probes a check that is not known yet at once, and staggers its second probe instead.</summary>
    public Task ResumeAsync(HealthCheck check) => probes.ContainsKey(check.Type)
        ? RunAsync(_states[check.CheckId] = new ProbeState(check, time.GetTimestamp()), random.NextDouble())
        : Task.CompletedTask;

    public void Removed(HealthCheck check)
    {
        if (_states.TryRemove(check.CheckId, out _))
            scheduler.Cancel(Key(check));
    }

    public void Dispose() => _slots.Dispose();

    private void Schedule(ProbeState state, TimeSpan after) => scheduler.Set(Key(state.Check), after, () => _ = RunAsync(state));

    private async Task RunAsync(ProbeState state, double intervalFraction = 1)
    {
        var began = time.GetTimestamp();
        try
        {
            await _slots.WaitAsync(stopping);
            ProbeResult result;
            try
            {
                began = time.GetTimestamp();
                result = await ProbeOnceAsync(state.Check);
            }
            finally
            {
                _slots.Release();
            }

            if (IsCurrent(state))
                await RecordAsync(state, result);
        }
        catch (OperationCanceledException) when (stopping.IsCancellationRequested)
        {
            return;
        }

        if (IsCurrent(state))
        {
            var next = (Interval(state) * intervalFraction) - time.GetElapsedTime(began);
            Schedule(state, next > TimeSpan.Zero ? next : TimeSpan.Zero);
        }
    }

    private async Task<ProbeResult> ProbeOnceAsync(HealthCheck check)
    {
        var timeout = check.Definition.Timeout > TimeSpan.Zero ? check.Definition.Timeout : check.Type == CheckKind.Script ? DefaultScriptTimeout : DefaultTimeout;
        using var deadline = new Deadline(timeout, time, stopping);
        try
        {
            return await probes[check.Type].RunAsync(check, deadline.Token);
        }
        catch (OperationCanceledException) when (!stopping.IsCancellationRequested)
        {
            return new(CheckStatus.Critical, $"{LivenessChecks.TimedOut} {DurationText.Format(timeout)}", CheckCause.NoResponse);
        }
        catch (Exception e) when (e is not OperationCanceledException)
        {
            // Any exception fails this probe only; the check keeps running.
            return new ProbeResult(CheckStatus.Critical, $"The check failed: {e.Message}");
        }
    }

    private Task RecordAsync(ProbeState state, ProbeResult result)
    {
        state.HasPassed |= result.Status != CheckStatus.Critical;
        if (state.Thresholds.Next(result.Status) is not { } status || (status == state.Check.Status && !IsNews(state, result)))
            return Task.CompletedTask;
        state.ReportedAt = time.GetTimestamp();
        return reporter.ReportAsync(state.Check, status, result.Output, result.Cause, stopping);
    }

    private bool IsNews(ProbeState state, ProbeResult result) => state.Check.Output.Length == 0
        ? result.Output.Length > 0
        : result.Status != CheckStatus.Passing && time.GetElapsedTime(state.ReportedAt) >= ReasonInterval
            && CheckOutput.Truncate(result.Output, state.Check.Definition.OutputMaxSize) != state.Check.Output;

    private TimeSpan Interval(ProbeState state)
    {
        var interval = state.Check.Definition.Interval;
        var eager = !state.HasPassed && time.GetElapsedTime(state.Since) < EagerPeriod;
        return eager && interval > EagerInterval ? EagerInterval : interval;
    }

    private bool IsCurrent(ProbeState state) => _states.TryGetValue(state.Check.CheckId, out var current) && ReferenceEquals(current, state);

    private static string Key(HealthCheck check) => $"probe {check.CheckId}";
}
