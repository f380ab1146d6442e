using Konsul.Mesh.Api.Http;
using Konsul.Mesh.Api.Replication;
using Konsul.Mesh.Server.Features.Ca;

namespace Konsul.Mesh.Server.Startup;

/// <summary>The key-encryption key and the keys sealed under it.</summary>
internal sealed partial class KonsulServer
{
    private string Kek => _settings.KekFile;

    private void BuildKeys(ServerParts parts, ReplicatedState state)
    {
    }

    private void StartKeys(ServerParts parts, ReplicatedState state)
    {
    }

    private IEndpoints[] KeyRoutes(ServerParts parts, ReplicatedState state, CaManager authority) => [];
}
