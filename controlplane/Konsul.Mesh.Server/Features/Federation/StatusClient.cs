using System.Collections.Concurrent;
using System.Text.Json;
using Konsul.Mesh.Api.Errors;
using Konsul.Mesh.Api.Replication;
using Konsul.Mesh.Model.Versioning;
using Microsoft.Extensions.Logging;

namespace Konsul.Mesh.Server.Features.Federation;

/// <summary>Asks other datacenters for their <see cref="DatacenterStatus"/>. That is how word of a failover spreads.</summary>
/// <param name="announce">This datacenter's <see cref="DatacenterAnnouncement"/>.</param>
internal sealed class StatusClient(
    ReplicatedState state, DatacenterDirectory directory, SignedClient client, PrimaryRole role, Func<byte[]> announce, ILogger log)
{
    public const string Path = "/v1/internal/federation/status";

    /// <summary>The only release with a build that lacks the route.</summary>
    private const string VersionWithoutStatus = "0.1.0";

    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(2);

    private readonly ConcurrentDictionary<string, DatacenterStatus> _last = new(StringComparer.Ordinal);
    private readonly ConcurrentDictionary<string, string> _outdated = new(StringComparer.Ordinal);

    /// <summary>The features that all servers of a datacenter support; null if it has not responded to this process.</summary>
    public string[]? LastFeatures(string datacenter) => Last(datacenter)?.Features;

    /// <summary>The version of a running server that is too old, as of the last query; null if there is none, or no response.</summary>
    public string? OutdatedVersion(string datacenter) => _outdated.GetValueOrDefault(datacenter);

    /// <summary>The last status of a datacenter; null if it has sent none to this process.</summary>
    public DatacenterStatus? Last(string datacenter) => _last.GetValueOrDefault(datacenter);

    /// <summary>Asks all at once, and takes no longer than one timeout.</summary>
    /// <param name="rootId">For <see cref="DatacenterStatus.TrustsRoot"/>.</param>
    /// <returns>The status is null for a datacenter that is unreachable or too old to have one.</returns>
    public Task<(string Name, bool Responds, DatacenterStatus? Status)[]> QueryAllAsync(string rootId, CancellationToken cancellation) =>
        Task.WhenAll(directory.Others.Select(datacenter => QueryAsync(datacenter, rootId, cancellation)));

    /// <summary>Refuses only on a fresh response, so that a datacenter that this server cannot reach is still served.</summary>
    /// <exception cref="ApiException">400: the datacenter runs a server that is too old.</exception>
    public async Task RequireSupportedAsync(string name, CancellationToken cancellation)
    {
        var isKnownToBeSupported = Last(name) is not null && OutdatedVersion(name) is null;
        if (isKnownToBeSupported || directory.Find(name) is not { } datacenter)
        {
            return;
        }

        await QueryAsync(datacenter, "", cancellation);
        if (OutdatedVersion(name) is not null)
        {
            // The other side logs only the first 64 characters.
            throw ApiException.BadRequest($"Upgrade this datacenter: the primary needs {SupportedVersions.Oldest} or later.");
        }
    }

    private async Task<(string Name, bool Responds, DatacenterStatus? Status)> QueryAsync(
        KnownDatacenter datacenter, string rootId, CancellationToken cancellation)
    {
        // One server of a datacenter that responds, and every server of one that does not.
        var calls = datacenter.ServersByPreference.Take(datacenter.IsReachable ? 1 : int.MaxValue)
            .Select(server => QueryAsync(datacenter.Name, server, rootId, cancellation));
        await foreach (var call in Task.WhenEach(calls))
        {
            if (await call is (true, var status))
            {
                RecordOutdated(datacenter.Name, status is null ? VersionWithoutStatus : status.OutdatedVersion());
                return (datacenter.Name, true, status);
            }
        }

        RecordOutdated(datacenter.Name, version: null);
        return (datacenter.Name, false, null);
    }

    private void RecordOutdated(string datacenter, string? version)
    {
        if (version is null)
        {
            _outdated.TryRemove(datacenter, out _);
        }
        else if (_outdated.TryAdd(datacenter, version))
        {
            log.LogError("{Refusal}", SupportedVersions.Refusal($"A server of datacenter {datacenter} runs", version));
        }
    }

    private async Task<(bool Responds, DatacenterStatus? Status)> QueryAsync(
        string datacenter, string server, string rootId, CancellationToken cancellation)
    {
        try
        {
            var question = new TrustRequest { RootId = rootId, ClusterId = $"{state.View.Ca?.ClusterId}", Announcement = announce() };
            if (await client.QueryAsync(server, Path, question, Timeout, cancellation) is not { } body)
                return (true, null);

            // A datacenter that was set up again from nothing has another trust domain.
            var status = JsonSerializer.Deserialize(body, FederationJson.Default.DatacenterStatus);
            if (status?.Datacenter != datacenter || status.ClusterId != state.View.Ca?.ClusterId)
                return default;
            role.Hear(status.Primary);
            return (true, _last[datacenter] = status);
        }
        catch (Exception e) when (SignedClient.IsFailure(e))
        {
            return default;
        }
    }
}
