using Konsul.Mesh.Api.Errors;
using Konsul.Mesh.Api.Json;
using Konsul.Mesh.Hosting.Options;
using Konsul.Mesh.Server.Features.Ca;
using Konsul.Mesh.State.Authority;

namespace Konsul.Mesh.Server.Features.Federation;

/// <summary>A secondary datacenter's client for the primary's CA. The CA key never leaves the primary.</summary>
internal sealed class PrimaryCaClient(string primary, DatacenterDirectory directory, IReadOnlyList<HostPort> seeds, SignedClient client)
    : IPrimaryCa
{
    public const string Path = "/v1/internal/federation/trust";
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(5);

    public string Datacenter => directory.Own;

    public string Primary => primary;

    /// <exception cref="ApiException">The primary is unreachable or rejects the request.</exception>
    public Task<PrimaryTrust> GetTrustAsync(CancellationToken cancellationToken) => RequestTrustAsync(default, cancellationToken);

    /// <summary>Has the primary cross-sign a root of this datacenter.</summary>
    /// <exception cref="ApiException">The primary is unreachable or rejects the request.</exception>
    public async Task<CrossSignature> CrossSignAsync(ReadOnlyMemory<byte> root, CancellationToken cancellationToken)
    {
        var trust = await RequestTrustAsync(root, cancellationToken);
        return new CrossSignature(trust.ActiveId, trust.CrossSigned);
    }

    private async Task<PrimaryTrust> RequestTrustAsync(ReadOnlyMemory<byte> root, CancellationToken cancellation)
    {
        var reason = "none of its servers is known; set --retry-join-wan";

        // After a failover the seeds lead to the former primary. They are read first, so that one that becomes known meanwhile is tried.
        var unknown = seeds.Select(s => s.ToString()).Where(s => !directory.Others.Any(d => d.Servers.Contains(s))).ToList();
        foreach (var server in (directory.Find(primary)?.ServersByPreference ?? []).Union(unknown))
        {
            try
            {
                var body = await client.QueryAsync(server, Path, new TrustRequest { Root = root }, Timeout, cancellation);
                var trust = PrimaryTrust.Shape.Decode(body ?? throw ApiException.Failed("it is not a Konsul server"));
                return trust.Roots.IsEmpty ? throw ApiException.Failed("the response contains no CA roots")
                    : trust.Datacenter != primary ? throw ApiException.Failed($"it is in {trust.Datacenter}")
                    : trust;
            }
            catch (Exception e) when (!cancellation.IsCancellationRequested && SignedClient.IsFailure(e))
            {
                reason = $"{server}: {e.GetBaseException().Message}";
            }
        }

        throw ApiException.Failed($"Cannot establish trust with the primary datacenter {primary}: {reason}");
    }
}
