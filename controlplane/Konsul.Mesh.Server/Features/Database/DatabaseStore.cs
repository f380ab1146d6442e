using System.Text.Json;
using Konsul.Mesh.Server.Features.Keys;
using Konsul.Mesh.Server.Replication;
using Konsul.Mesh.State;
using Konsul.Mesh.State.Commands;

namespace Konsul.Mesh.Server.Features.Database;

/// <summary>The replicated records of the database secrets engine.</summary>
internal sealed class DatabaseStore(IDataCipher cipher)
{
    /// <summary>Encrypted <see cref="DatabaseConnection"/> records.</summary>
    public static RecordStore<byte[]> Connections { get; } = new("database/connections/", DatabaseJson.Default.ByteArray, secret: true);

    public static RecordStore<DatabaseRole> Roles { get; } = new("database/roles/", DatabaseJson.Default.DatabaseRole, secret: true);

    /// <summary>By lease ID.</summary>
    public static RecordStore<Lease> Leases { get; } =
        new("leases/", DatabaseJson.Default.Lease, secret: true) { Importance = WritePriority.Essential };

    public DatabaseConnection? Connection(StateView view, string name) => Connections.Read(view, name) is { } encrypted
        ? JsonSerializer.Deserialize(cipher.Decrypt(encrypted, CipherContext(name)), DatabaseJson.Default.DatabaseConnection)
        : null;

    public ValueTask<byte[]> EncryptAsync(string name, DatabaseConnection connection, CancellationToken cancellation) =>
        cipher.EncryptAsync(
            JsonSerializer.SerializeToUtf8Bytes(connection, DatabaseJson.Default.DatabaseConnection), CipherContext(name), cancellation);

    private static string CipherContext(string name) => $"database/{name}";
}
