using System.Text.Json;
using Konsul.Mesh.Contracts;
using Konsul.Mesh.Contracts.Rollouts;
using Konsul.Mesh.Contracts.Routes;
using Konsul.Mesh.Kubernetes.Runtime;
using Konsul.Mesh.Model.Catalog;
using Konsul.Mesh.Net;
using Microsoft.Extensions.Logging;

namespace Konsul.Mesh.Kubernetes.Deployments;

/// <summary>What the servers say about a version.</summary>
/// <param name="Version">Null if they do not know it, or did not say.</param>
internal sealed record VersionAnswer(GuardedVersion? Version = null, bool IsUnavailable = false)
{
    public VersionVerdict Verdict => Version?.State switch
    {
        VersionState.Released => VersionVerdict.Released,
        VersionState.Rejected => VersionVerdict.Rejected,
        _ => VersionVerdict.None,
    };

    /// <summary>Whether the servers know the version's pods and do not need them. Another Deployment may serve the same calls.</summary>
    public bool IsDispensable => Version is { Instances: > 0, LastResort: false };
}

/// <summary>Asks the servers about guarded versions. A failure is an answer too, because no caller may depend on them.</summary>
internal sealed class VersionClient(ServerClient server, TimeProvider time, ILogger log)
{
    /// <summary>The shortest timeout of a webhook is 3 s, of which the injector's own reads can take 2.</summary>
    private static readonly TimeSpan AdmissionTimeout = TimeSpan.FromSeconds(0.8);

    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(5);

    /// <param name="service">The qualified identity of the version's pods.</param>
    public Task<VersionAnswer> ReadAsync(string service, string version, CancellationToken cancellation) =>
        QueryAsync(service, version, consistency: "", Timeout, cancellation);

    /// <summary>For a webhook: any server may answer, and has little time for it.</summary>
    public Task<VersionAnswer> GlanceAsync(string service, string version, CancellationToken cancellation) =>
        QueryAsync(service, version, consistency: "&stale", AdmissionTimeout, cancellation);

    private async Task<VersionAnswer> QueryAsync(
        string service, string version, string consistency, TimeSpan timeout, CancellationToken cancellation)
    {
        using var deadline = new Deadline(timeout, time, cancellation);
        var path = $"{RolloutRoutes.Versions.Path}?ns=*&version={Uri.EscapeDataString(version)}{consistency}";
        try
        {
            var versions = (await server.GetAsync(path, deadline.Token))?.Deserialize(MeshJson.Default.IReadOnlyListGuardedVersion);
            return new(versions?.FirstOrDefault(found => found.Service == service && found.Version == version));
        }
        catch (Exception e) when (!cancellation.IsCancellationRequested)
        {
            log.LogDebug("Asking the servers about version {Version} failed: {Reason}", version, e.Message);
            return new(IsUnavailable: true);
        }
    }
}
