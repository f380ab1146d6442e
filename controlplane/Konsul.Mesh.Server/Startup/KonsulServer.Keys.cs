using Konsul.Mesh.Api.Errors;
using Konsul.Mesh.Api.Http;
using Konsul.Mesh.Api.Replication;
using Konsul.Mesh.Server.Features.Ca;
using Konsul.Mesh.Server.Features.Keys;
using Microsoft.Extensions.Logging;

namespace Konsul.Mesh.Server.Startup;

/// <summary>The key-encryption key and the keys sealed under it.</summary>
internal sealed partial class KonsulServer
{
    /// <summary>Encrypts values for the replicated log.</summary>
    internal IDataCipher Cipher { get; private set; } = null!;

    private Keyring Kek { get; set; } = null!;

    private void BuildKeys(ServerParts parts, ReplicatedState state)
    {
        Kek = Own(new Keyring(_settings.KekCommand is { } command ? new KeyCommand(command, parts.Time) : new KeyFile(_settings.KekFile)));
        Cipher = new DataCipher(state, Kek);
    }

    private void StartKeys(ServerParts parts, ReplicatedState state) =>
        Own(new KeyFollower(state, Kek, parts.Time, parts.Logging.Factory.CreateLogger<KeyFollower>())).Start();

    private IEndpoints[] KeyRoutes(ServerParts parts, ReplicatedState state, CaManager authority)
    {
        var rotation = new KeyRotation(
            state, Kek, () => _peers is { } peers && authority.IsOpen ? peers : throw new ApiException(503, "The CA is not ready yet"),
            parts.Time, parts.Logging.Factory.CreateLogger<KeyRotation>());
        return [new KeyEndpoints(state, Kek, rotation)];
    }
}
