using Konsul.Mesh.Api.Http;
using Konsul.Mesh.Api.Replication;
using Konsul.Mesh.Server.Features.Ca;
using Konsul.Mesh.Server.Features.Keys;

namespace Konsul.Mesh.Server.Startup;

/// <summary>The key-encryption key and the keys sealed under it.</summary>
internal sealed partial class KonsulServer
{
    /// <summary>Encrypts values for the replicated log.</summary>
    internal IDataCipher Cipher { get; private set; } = null!;

    private string Kek => _settings.KekFile;

    private void BuildKeys(ServerParts parts, ReplicatedState state) => Cipher = new DataCipher(state, Kek);

    private void StartKeys(ServerParts parts, ReplicatedState state)
    {
    }

    private IEndpoints[] KeyRoutes(ServerParts parts, ReplicatedState state, CaManager authority) => [];
}
