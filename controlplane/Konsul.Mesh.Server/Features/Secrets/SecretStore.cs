using System.Text.Json;
using System.Text.Json.Nodes;
using Konsul.Mesh.Api.Errors;
using Konsul.Mesh.Api.Replication;
using Konsul.Mesh.Model;
using Konsul.Mesh.Server.Features.Keys;
using Konsul.Mesh.Server.Features.Vault;
using Konsul.Mesh.Server.Replication;
using Konsul.Mesh.State;
using Konsul.Mesh.State.Commands;
using Konsul.Mesh.State.Kv;

namespace Konsul.Mesh.Server.Features.Secrets;

/// <summary>Versioned secrets. Each has a metadata record and one encrypted key per version, and they change in one batch.</summary>
internal sealed class SecretStore(ReplicatedState state, IDataCipher cipher, TimeProvider time)
{
    /// <summary>Deleting every version must fit in one batch.</summary>
    public const int MaxVersions = 1000;

    public static RecordStore<SecretMetadata> Metadata { get; } = new("metadata/", SecretJson.Default.SecretMetadata, secret: true);

    /// <summary>The fields of a version; null if it is unknown, deleted or destroyed.</summary>
    public JsonObject? Read(StateView view, string path, SecretMetadata metadata, int version) =>
        metadata.Versions.GetValueOrDefault(version) is { Deleted: null } && view.Kv.Get(ValueKey(path, version)) is { } entry
            ? JsonNode.Parse(cipher.Decrypt(entry.Value.Span, CipherContext(path, version)))!.AsObject()
            : null;

    /// <summary>Adds a version and drops those beyond the secret's limit.</summary>
    /// <param name="cas">The version that must be current; 0 if there must be none.</param>
    /// <param name="fields">Makes the new fields. Its argument reads the current ones.</param>
    public async Task<SecretMetadata> PutAsync(
        string path, int? cas, Func<Func<JsonObject?>, JsonObject> fields, CancellationToken cancellation)
    {
        SecretMetadata? written = null;
        await state.UpdateAsync(BuildAsync, cancellation);
        return written!;

        async Task<Command[]> BuildAsync(StateView view)
        {
            var (metadata, index) = Touch(view, path);
            if (cas is null && metadata.CasRequired)
                throw ApiException.BadRequest("check-and-set parameter required for this call");
            if (cas is not null && cas != metadata.Current)
                throw ApiException.BadRequest("check-and-set parameter did not match the current version");

            var plaintext = JsonSerializer.SerializeToUtf8Bytes(
                fields(() => Read(view, path, metadata, metadata.Current)), SecretJson.Default.JsonObject);
            var version = ++metadata.Current;
            metadata.Versions[version] = new SecretVersion(metadata.Updated);
            var keep = metadata.MaxVersions > 0 ? metadata.MaxVersions : SecretMetadata.DefaultMaxVersions;
            var dropped = metadata.Versions.Keys.Where(old => old <= version - keep).ToList();
            dropped.ForEach(old => metadata.Versions.Remove(old));
            var value = await cipher.EncryptAsync(plaintext, CipherContext(path, version), cancellation);
            written = metadata;
            var store = new KvSet { Key = ValueKey(path, version), Value = value };
            return [Metadata.Write(metadata, path, index), store, .. Drop(path, dropped)];
        }
    }

    /// <summary>Deletes or undeletes versions, by default the current one. Unknown and destroyed ones are skipped.</summary>
    public Task SetDeletedAsync(string path, int[]? versions, bool deleted, CancellationToken cancellation) => ChangeVersionsAsync(
        path, versions, version => version with { Deleted = deleted ? version.Deleted ?? time.GetUtcNow() : null }, cancellation);

    public Task DestroyAsync(string path, int[] versions, CancellationToken cancellation) =>
        ChangeVersionsAsync(path, versions, version => version with { Destroyed = true }, cancellation);

    /// <summary>Changes the settings of a secret, which need not have a version yet.</summary>
    public Task ConfigureAsync(
        string path, bool mustExist, Action<SecretMetadata> change, CancellationToken cancellation) => state.UpdateAsync(
        view =>
        {
            var (metadata, index) = Touch(view, path);
            if (mustExist && index == 0)
                throw VaultApi.NotFound();
            change(metadata);
            return [Metadata.Write(metadata, path, index)];
        },
        cancellation);

    /// <summary>Removes the metadata and every version.</summary>
    public Task RemoveAsync(string path, CancellationToken cancellation) => state.UpdateAsync(
        view => Metadata.ReadWithIndex(view, path) is ({ } metadata, var index)
            ? [Metadata.Delete(path, index), .. Drop(path, metadata.Versions.Keys)]
            : [],
        cancellation);

    private static string ValueKey(string path, int version) => $"{NamespacedKey.Secrets}values/{version}/{path}";

    private static string CipherContext(string path, int version) => $"secret/{version}/{path}";

    private static IEnumerable<Command> Drop(string path, IEnumerable<int> versions) =>
        versions.Select(version => new KvDelete { Key = ValueKey(path, version) });

    private (SecretMetadata Metadata, ulong Index) Touch(StateView view, string path)
    {
        var ((metadata, index), now) = (Metadata.ReadWithIndex(view, path), time.GetUtcNow());
        return (metadata is null ? new SecretMetadata(now, now) : metadata with { Updated = now }, index);
    }

    private Task ChangeVersionsAsync(
        string path, int[]? versions, Func<SecretVersion, SecretVersion> change, CancellationToken cancellation) => state.UpdateAsync(
        view =>
        {
            if (Metadata.ReadWithIndex(view, path) is not ({ } metadata, var index))
                return [];
            var changed = (versions ?? [metadata.Current]).Distinct()
                .Where(version => metadata.Versions.GetValueOrDefault(version) is { Destroyed: false }).ToList();
            changed.ForEach(version => metadata.Versions[version] = change(metadata.Versions[version]));

            // Marking a version as deleted adds a few bytes, and must work in a full state too.
            var marks = Metadata.Write(metadata, path, index) with { Importance = WritePriority.Deletion };
            return [marks, .. Drop(path, changed.Where(version => metadata.Versions[version].Destroyed))];
        },
        cancellation);
}
