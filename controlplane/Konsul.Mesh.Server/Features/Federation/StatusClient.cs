using System.Collections.Concurrent;
using System.Text.Json;
using Konsul.Mesh.Api.Replication;
using Konsul.Mesh.Model.Versioning;

namespace Konsul.Mesh.Server.Features.Federation;

/// <summary>Asks other datacenters for their <see cref="DatacenterStatus"/>. That is how word of a failover spreads.</summary>
/// <param name="announce">This datacenter's <see cref="DatacenterAnnouncement"/>.</param>
internal sealed class StatusClient(
    ReplicatedState state, DatacenterDirectory directory, SignedClient client, PrimaryRole role, Func<byte[]> announce)
{
    public const string Path = "/v1/internal/federation/status";
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(2);

    private readonly ConcurrentDictionary<string, DatacenterStatus> _last = new(StringComparer.Ordinal);
    private readonly ConcurrentDictionary<string, string[]> _features = new(StringComparer.Ordinal);

    /// <summary>The features that all servers of a datacenter support; null if it has not responded to this process.</summary>
    public string[]? LastFeatures(string datacenter) => _features.GetValueOrDefault(datacenter);

    /// <summary>The last status of a datacenter; null if it has sent none to this process.</summary>
    public DatacenterStatus? Last(string datacenter) => _last.GetValueOrDefault(datacenter);

    /// <summary>Asks all at once, and takes no longer than one timeout, or two for a datacenter on 0.1.0.</summary>
    /// <param name="rootId">For <see cref="DatacenterStatus.TrustsRoot"/>.</param>
    /// <returns>The status is null for a datacenter that is unreachable or too old to have one.</returns>
    public Task<(string Name, bool Responds, DatacenterStatus? Status)[]> QueryAllAsync(string rootId, CancellationToken cancellation) =>
        Task.WhenAll(directory.Others.Select(async datacenter =>
        {
            // One server of a datacenter that responds, and every server of one that does not.
            var calls = datacenter.ServersByPreference.Take(datacenter.IsReachable ? 1 : int.MaxValue)
                .Select(s => QueryAsync(datacenter.Name, s, rootId, cancellation));
            await foreach (var call in Task.WhenEach(calls))
            {
                if (await call is not (true, var status))
                    continue;
                _features[datacenter.Name] = status is null ? []
                    : status.Features ?? await InferFeaturesAsync(datacenter, cancellation);
                return (datacenter.Name, true, status);
            }

            return (datacenter.Name, false, (DatacenterStatus?)null);
        }));

    /// <summary>0.1.0 announces no features: commit 5846d51e has the status route, and 64895f8 does not.</summary>
    private async Task<string[]> InferFeaturesAsync(KnownDatacenter datacenter, CancellationToken cancellation)
    {
        var calls = datacenter.Servers.Except(datacenter.Silent).Select(server => QueryAsync(datacenter.Name, server, "", cancellation));
        var responses = await Task.WhenAll(calls);
        return responses.Any(response => response is (true, null)) ? [] : [.. ServerFeatures.ImpliedByNamespaces];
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
