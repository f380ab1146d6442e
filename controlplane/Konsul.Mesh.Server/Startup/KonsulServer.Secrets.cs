using System.Security.Cryptography.X509Certificates;
using Konsul.Mesh.Api.Features.Kv;
using Konsul.Mesh.Api.Http;
using Konsul.Mesh.Api.Http.Blocking;
using Konsul.Mesh.Api.Replication;
using Konsul.Mesh.Model.Identity;
using Konsul.Mesh.Server.Features.Ca;
using Konsul.Mesh.Server.Features.Database;
using Konsul.Mesh.Server.Features.Secrets;
using Microsoft.Extensions.Logging;

namespace Konsul.Mesh.Server.Startup;

/// <summary>Static secrets, database credentials, and the KV store that can refer to secrets.</summary>
internal sealed partial class KonsulServer
{
    private DatabaseLeases _leases = null!;

    private IEndpoints[] SecretRoutes(ServerParts parts, ReplicatedState state, BlockingQueries queries, LeafIssuer issuer)
    {
        var guard = new SecretGuard(_settings.AclEnabled || _settings.IsDev);
        var secrets = new SecretStore(state, Cipher, parts.Time);
        var databases = new DatabaseStore(Cipher);
        _leases = new DatabaseLeases(state, databases, parts.Time, parts.Logging.Factory.CreateLogger<DatabaseLeases>());
        return
        [
            new KvEndpoints(state, queries, _settings.KeyListPolicy, new SecretReferences(secrets, guard)),
            new SecretEndpoints(secrets, queries, guard),
            new DeliveryEndpoints(secrets, queries, guard, Identify),
            new DatabaseEndpoints(state, databases, queries, guard),
            new LeaseEndpoints(_leases, queries, guard, parts.Time),
        ];

        SpiffeId? Identify(X509Certificate2 certificate) =>
            SvidVerifier.For(issuer.Bundle).Verify(certificate, null, parts.Time.GetUtcNow(), SvidUsage.Client) is { Accepted: true } svid
                ? svid.Id
                : null;
    }

    private void StartSecrets(ServerParts parts, ReplicatedState state) =>
        Own(new LeaseExpiry(state, _leases, parts.Time, parts.Logging.Factory.CreateLogger<LeaseExpiry>())).Start();
}
