using Konsul.Mesh.Api.Authorization;
using Konsul.Mesh.Api.Features.Kv;
using Konsul.Mesh.Api.Http;
using Konsul.Mesh.Api.Http.Blocking;
using Konsul.Mesh.Api.Replication;

namespace Konsul.Mesh.Server.Startup;

/// <summary>Static secrets, database credentials, and the KV store that can refer to them.</summary>
internal sealed partial class KonsulServer
{
    private IEndpoints[] SecretRoutes(ServerParts parts, ReplicatedState state, BlockingQueries queries, IAclResolver acl) => [];

    private KvEndpoints KvRoutes(ReplicatedState state, BlockingQueries queries) => new(state, queries, _settings.KeyListPolicy);

    private void StartSecrets()
    {
    }
}
