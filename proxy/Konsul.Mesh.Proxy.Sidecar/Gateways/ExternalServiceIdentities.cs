using System.Collections.Concurrent;
using System.Security.Authentication;
using Konsul.Mesh.Identity;
using Konsul.Mesh.Model.Identity;
using Konsul.Mesh.Model.Snapshots;
using Konsul.Mesh.Proxy.Core.Identity;
using Konsul.Mesh.Wire.Mapping;

namespace Konsul.Mesh.Proxy.Sidecar.Gateways;

/// <summary>Obtains and renews one certificate for each service linked to a terminating gateway.</summary>
/// <param name="create">A client for one service.</param>
internal sealed class ExternalServiceIdentities(Func<string, IdentityClient> create, CancellationToken stop) : IExternalServiceIdentities
{
    private readonly ConcurrentDictionary<string, (IdentityClient Client, CancellationTokenSource Stop)> _known = new(StringComparer.Ordinal);

    public ValueTask<WorkloadIdentity> GetAsync(string service, CancellationToken cancellation)
    {
        if (!_known.TryGetValue(service, out var known))
        {
            throw new AuthenticationException($"Service {service} is no longer linked to this gateway.");
        }

        return known.Client.Current is { } identity ? ValueTask.FromResult(identity) : new ValueTask<WorkloadIdentity>(known.Client.WaitAsync(cancellation));
    }

    /// <summary>The certificates issued so far, by service.</summary>
    public IEnumerable<ServedCertificate> Served => _known
        .Where(k => k.Value.Client.Current is not null).Select(k => new ServedCertificate(ResourceNames.Inbound, k.Key, k.Value.Client.Current!.Handshake));

    /// <summary>The services whose certificates the servers refuse.</summary>
    public IEnumerable<SettingError> Errors =>
        from known in _known
        let denial = known.Value.Client.Denial
        where denial is not null
        select new SettingError(SettingError.Token, $"its link to {known.Key}", denial)
        {
            Service = known.Key,
            FailsCalls = known.Value.Client.Current is null,
        };

    /// <summary>Starts clients for newly linked services and stops those of removed ones. Not thread-safe.</summary>
    public void Update(ProxySnapshot snapshot)
    {
        var wanted = (snapshot.Gateway is { PassesOn: false } gateway ? gateway.Outside : []).Select(cluster => snapshot.Clusters[cluster].Service).ToHashSet(StringComparer.Ordinal);
        foreach (var service in _known.Keys.Except(wanted, StringComparer.Ordinal).ToList())
        {
            if (_known.TryRemove(service, out var gone))
            {
                gone.Stop.Cancel();
            }
        }

        foreach (var service in wanted)
        {
            if (!_known.TryGetValue(service, out var known))
            {
                known = (create(service), CancellationTokenSource.CreateLinkedTokenSource(stop));
                _known[service] = known;
                _ = known.Client.RunAsync(known.Stop.Token);
            }

            known.Client.UpdateBundle(snapshot.TrustBundle);
        }
    }
}
