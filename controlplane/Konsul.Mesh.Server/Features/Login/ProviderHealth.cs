using System.Collections.Concurrent;
using Konsul.Mesh.Api.Replication;
using Konsul.Mesh.Model.Acl;
using Konsul.Mesh.Net;
using Konsul.Mesh.Wire.V1;
using Microsoft.Extensions.Logging;

namespace Konsul.Mesh.Server.Features.Login;

/// <summary>What this server knows about the identity providers of its auth methods, for <c>konsulctl check</c>.</summary>
internal sealed class ProviderHealth(ReplicatedState state, TimeProvider time, ILogger<ProviderHealth> log)
{
    /// <summary>How long a failure is reported, unless a login succeeds or the method changes.</summary>
    private static readonly TimeSpan ReportedFor = TimeSpan.FromMinutes(5);

    /// <summary>Shorter than a download's own timeout, so that the whole check ends within a client's default of 10 s.</summary>
    private static readonly TimeSpan ProbeTimeout = TimeSpan.FromSeconds(3);

    private readonly ConcurrentDictionary<string, Failure> _failures = new(StringComparer.Ordinal);

    /// <summary>Shared by logins and probes, which limits how often a provider is asked.</summary>
    public JwksCache Keys { get; } = new(time, log);

    public void Succeeded(AclAuthMethod method) => _failures.TryRemove(method.Id, out _);

    public void Failed(AclAuthMethod method, IdentityProviderException error)
    {
        foreach (var outdated in _failures.Where(entry => !IsCurrent(entry.Value)))
            _failures.TryRemove(outdated);
        _failures[method.Id] = new Failure(method.Id, method.ModifyIndex, error.Detail, time.GetTimestamp());
    }

    public IEnumerable<ProviderFailure> RecentFailures() => _failures.Values.Where(IsCurrent).Select(failure => new ProviderFailure
    {
        AuthMethod = failure.Method,
        Reason = failure.Reason,
        AgeMs = (long)time.GetElapsedTime(failure.At).TotalMilliseconds,
    });

    /// <returns>Why the provider's keys cannot be downloaded; null if they can.</returns>
    public async Task<string?> ProbeAsync(JwksLocation location, CancellationToken cancellation)
    {
        using var deadline = new Deadline(ProbeTimeout, time, cancellation);
        try
        {
            await Keys.GetAsync(location, refresh: true, deadline.Token);
            return null;
        }
        catch (IdentityProviderException e)
        {
            return e.GetBaseException().Message;
        }
        catch (OperationCanceledException) when (!cancellation.IsCancellationRequested)
        {
            return $"no response within {DurationText.Format(ProbeTimeout)}";
        }
    }

    private bool IsCurrent(Failure failure) =>
        time.GetElapsedTime(failure.At) < ReportedFor && state.View.Acl.AuthMethod(failure.Method)?.ModifyIndex == failure.ModifyIndex;

    private sealed record Failure(string Method, ulong ModifyIndex, string Reason, long At);
}
