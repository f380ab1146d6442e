using System.Text;
using System.Text.Json;
using Konsul.Mesh.Api.Errors;
using Konsul.Mesh.Server.Composition;
using Konsul.Mesh.Server.Replication;

namespace Konsul.Mesh.Server.Features.Keys;

/// <summary>The key-encryption key and the keys sealed under it.</summary>
internal sealed class KeysModule(ServerContext server)
{
    public Keyring Keyring { get; } = server.Own(new Keyring(
        server.Settings.KekCommand is { } command ? new KeyCommand(command, server.Time) : new KeyFile(server.Settings.KekFile)));

    public IDataCipher Cipher => field ??= new DataCipher(server.State, Keyring);

    public void Map(Func<bool> isCaOpen)
    {
        IServerPeers Peers() => server.Peers is { } peers && isCaOpen() ? peers : throw new ApiException(503, "The CA is not ready yet");
        server.Map(new KeyEndpoints(server.State, Keyring, new(server.State, Keyring, Peers, server.Time, server.Logger<KeyRotation>())));
        server.PeerCalls.Add(PeerCallKind.GetKeyReport, _ => Encode(Keyring.Report()));
        server.PeerCalls.Add(PeerCallKind.PrepareKey, body => Encode(Keyring.Prepare(Encoding.ASCII.GetString(body.Span))));
    }

    public void Start() => server.Own(new KeyFollower(server.State, Keyring, server.Time, server.Logger<KeyFollower>())).Start();

    private static byte[] Encode(KeyReport report) => JsonSerializer.SerializeToUtf8Bytes(report, KeysJson.Default.KeyReport);
}
