using Konsul.Mesh.Api.Features.Kv;
using Konsul.Mesh.Server.Composition;
using Konsul.Mesh.Server.Features.Ca;
using Konsul.Mesh.Server.Features.Keys;

namespace Konsul.Mesh.Server.Features.Secrets;

/// <summary>Static secrets, and the KV store that can refer to them.</summary>
internal static class SecretsModule
{
    public static SecretGuard Map(ServerContext server, IDataCipher cipher, ServerCertificate certificate)
    {
        var guard = new SecretGuard(server.Gate, () => server.Security.HasAcls || server.Settings.IsDev);
        var secrets = new SecretStore(server.State, cipher, server.Time);
        server.Map(
            new KvEndpoints(server.State, server.Queries, new SecretReferences(secrets, guard))
            {
                HasListPolicy = () => server.Security.Current.KeyListPolicy,
                Limits = server.Settings.ValueLimits,
            },
            new SecretEndpoints(secrets, server.Queries, guard),
            new DeliveryEndpoints(secrets, server.Queries, guard, c => certificate.Verify(c) is { Accepted: true } svid ? svid.Id : null));
        return guard;
    }
}
