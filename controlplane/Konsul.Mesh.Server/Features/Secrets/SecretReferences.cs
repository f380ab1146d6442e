using System.Text;
using System.Text.Json;
using Konsul.Mesh.Api.Errors;
using Konsul.Mesh.Api.Features.Kv;
using Konsul.Mesh.Api.Http;
using Konsul.Mesh.Api.Json;
using Konsul.Mesh.Model.Acl;
using Konsul.Mesh.Model.Kv;
using Konsul.Mesh.State;
using Konsul.Mesh.State.Events;

namespace Konsul.Mesh.Server.Features.Secrets;

/// <summary>Resolves KV values of the form <c>secret://PATH#FIELD</c>. Without a field, the value is all fields as JSON.</summary>
internal sealed class SecretReferences(SecretStore store, SecretGuard guard) : IValueResolver
{
    public Topic Targets => Topic.KvPrefix(SecretStore.Metadata.KeyOf(""));

    public ulong IndexOf(StateView view, IEnumerable<KvEntry> entries) =>
        entries.Max(entry => Parse(entry) is var (path, _) ? view.Kv.EntryIndex(SecretStore.Metadata.KeyOf(path)) : (ulong?)null) ?? 0;

    public void Require(ApiContext context, StateView view, KvEntry entry)
    {
        if (Parse(entry) is not var (path, field))
            return;
        guard.RequireAvailable();
        SecretGuard.Require(context, AclAccess.Read, path);
        context.AuditResource($"secret:{path}");
        context.Http.Response.Headers.CacheControl = "no-store";
        _ = Target(view, entry, path, field);
    }

    public KvEntry Resolve(StateView view, KvEntry entry) =>
        Parse(entry) is var (path, field) ? entry with { Value = Encoding.UTF8.GetBytes(Target(view, entry, path, field)) } : entry;

    private string Target(StateView view, KvEntry entry, string path, string? field)
    {
        // Not a 404, which KV clients take for a missing key.
        var fields = SecretStore.Metadata.Read(view, path) is { } metadata
            ? store.Read(view, path, metadata, metadata.Current)
            : null;
        var value = (field is null ? fields : fields?[field]) ?? throw new ApiException(
            424, $"The key \"{JsonValues.Shown(entry.Key)}\" refers to a {(fields is null ? "secret" : "field")} that does not exist");
        return value.GetValueKind() == JsonValueKind.String ? value.GetValue<string>() : value.ToJsonString();
    }

    /// <summary>Trailing white space is ignored, as in a value written from a file.</summary>
    private static (string Path, string? Field)? Parse(KvEntry entry)
    {
        var scheme = "secret://"u8;
        var value = entry.Value.Span;
        if (!value.StartsWith(scheme))
            return null;
        var parts = Encoding.UTF8.GetString(value[scheme.Length..]).TrimEnd().Split('#', 2);
        return (parts[0], parts.ElementAtOrDefault(1));
    }
}
