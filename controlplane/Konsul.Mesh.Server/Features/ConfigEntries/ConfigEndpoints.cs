using Konsul.Mesh.Api.Authorization;
using Konsul.Mesh.Api.Errors;
using Konsul.Mesh.Api.Http;
using Konsul.Mesh.Api.Http.Blocking;
using Konsul.Mesh.Api.Json;
using Konsul.Mesh.Api.Replication;
using Konsul.Mesh.Contracts.Errors;
using Konsul.Mesh.Model;
using Konsul.Mesh.Model.Catalog;
using Konsul.Mesh.Model.ConfigEntries;
using Konsul.Mesh.Model.Intentions;
using Konsul.Mesh.Model.Warnings;
using Konsul.Mesh.State;
using Konsul.Mesh.State.ConfigEntries;
using Konsul.Mesh.State.Events;

namespace Konsul.Mesh.Server.Features.ConfigEntries;

/// <summary><c>/v1/config*</c>: config entries. Their rules are in Model and State.</summary>
internal sealed class ConfigEndpoints(ReplicatedState state, BlockingQueries queries, TimeProvider time) : IEndpoints
{
    /// <summary>Allows for routers with hundreds of routes.</summary>
    public const int MaxEntry = 512 * 1024;

    /// <summary>Clients and reverse proxies limit the size of response headers.</summary>
    private const int MaxWarnings = 10;

    private readonly EntryWrites _writes = new(state, time);

    public IEnumerable<ApiRoute> Routes =>
    [
        new ApiRoute("/v1/config") { MaxBody = MaxEntry, IsShared = true, AllNamespaces = true }.Put(RouteRule.Handler, PutAsync),
        new ApiRoute("/v1/config/") { IsShared = true, AllNamespaces = true }
            .Get(RouteRule.Handler, GetAsync).Delete(RouteRule.Handler, DeleteAsync),
    ];

    private async Task PutAsync(ApiContext context)
    {
        var body = await context.BodyAsync();
        var entry = Read(body.Span, context, ConfigPermissions.RequireWrite);
        var stamp = RevisionNames.StampOf(context);
        var command = CommandOf(SourceOrder.Record(entry), time.GetUtcNow()) with { Cas = CasParameter.Of(context.Query), Stamp = stamp };
        var result = await _writes.WriteAsync(context, command, (entry.Kind, entry.Name));
        if (result.CasHeld)
            Warn(context, state.View, entry);
        await context.BoolAsync(result.CasHeld);
    }

    public static void Warn(ApiContext context, StateView view, params IReadOnlyList<ConfigEntry> entries)
    {
        var namespaced = entries.Where(entry => ConfigEntryReader.IsNamespaced(entry.Kind));
        NameWarnings.Add(context, view, namespaced.SelectMany(entry => EntryNamespaces.LocalReferences(entry).Prepend(entry.Name)));
        Send(context, entries.SelectMany(entry => SettingWarnings.Of(entry, view.Config), (entry, warning) => (entry, $"{warning}")));
    }

    /// <summary>A rollback must work in an emergency, so it only warns of what a write would refuse.</summary>
    /// <param name="restored">Null stands for an entry that the rollback deletes.</param>
    public static void WarnOfRestored(ApiContext context, IEnumerable<ConfigEntry?> restored)
    {
        var warnings = new List<(ConfigEntry, string)>();
        foreach (var entry in restored.OfType<ConfigEntry>())
        {
            try
            {
                OpenSettings.Refuse(entry);
                SupportedSettings.Require(entry);
            }
            catch (ConfigEntryException e)
            {
                warnings.Add((entry, $"a write would refuse this revision: {e.Message}"));
            }
        }

        Send(context, warnings);
    }

    private static void Send(ApiContext context, IEnumerable<(ConfigEntry Entry, string Warning)> warnings)
    {
        foreach (var (i, (entry, warning)) in warnings.Take(MaxWarnings + 1).Index())
        {
            // A map key may have characters that a header cannot.
            var text = $"{entry.Kind}/{entry.Name}: {(i < MaxWarnings ? warning : "`konsulctl check` lists further warnings")}";
            context.Warn(string.Concat(text.Select(c => c is >= ' ' and <= '~' ? c : '?')));
        }
    }

    private Task GetAsync(ApiContext context)
    {
        var (kind, name) = KeyOf(context, "Must provide either a kind or both kind and name");
        return name.Length > 0 ? OneAsync(context, kind, name) : ListAsync(context, kind);
    }

    private async Task ListAsync(ApiContext context, string kind)
    {
        var entries = await queries.ReadAsync(
            context, [Topic.ConfigEntries(kind)],
            view => new BlockingResult<IEnumerable<ConfigEntry>>(view.Config.IndexOf(kind), view.Config.OfKind(kind).Where(IsListed)));
        await FilteredResponse.ListAsync(context, entries.Select(SourceOrder.Restore), ConfigEntryWriter.Write);

        bool IsListed(ConfigEntry e) => IsInNamespace(context, e.Kind, e.Name) && ConfigPermissions.Sees(context.Access, e);
    }

    /// <summary>An entry for the whole mesh appears in every namespace.</summary>
    public static bool IsInNamespace(ApiContext context, string kind, string name) =>
        !ConfigEntryReader.IsNamespaced(kind) || name == Intention.Everything || context.Includes(QualifiedName.NamespaceOf(name));

    private async Task OneAsync(ApiContext context, string kind, string name)
    {
        FilteredResponse.RefuseFilter(context);
        ConfigPermissions.RequireRead(context.Access, kind, name);
        var entry = await queries.ReadAsync(context, [Topic.ConfigEntry(kind, name)], view =>
        {
            var found = view.Config.Find(kind, name);
            return new BlockingResult<ConfigEntry?>(found?.ModifyIndex ?? view.Config.IndexOf(kind), found, Missing: found is null);
        });
        if (entry is null)
            throw ApiException.NotFound($"Config entry not found for \"{kind}\" / \"{JsonValues.Shown(name)}\"");
        await context.JsonAsync(w => ConfigEntryWriter.Write(w, InConsulsForm(entry)));
    }

    /// <summary>
    /// Released builds of konsulctl and of the controller would take an empty block for a change. So lists, which they compare with their
    /// own entries, have no empty blocks, and neither has an entry that a controller manages.
    /// </summary>
    private static ConfigEntry InConsulsForm(ConfigEntry entry) =>
        entry.Meta.ContainsKey(KubernetesCatalog.EntryOwnerKey) ? entry : EmptyBlocks.Add(SourceOrder.Restore(entry));

    private async Task DeleteAsync(ApiContext context)
    {
        const string Both = "Must provide both a kind and name to delete";
        var (kind, name) = KeyOf(context, Both);
        if (name.Length == 0)
            throw ApiException.BadRequest(Both);
        var cas = CasParameter.Of(context.Query);
        var command = new DeleteConfigEntry { Kind = kind, Name = name, Cas = cas, Stamp = RevisionNames.StampOf(context) };
        var result = await _writes.WriteAsync(context, command, (kind, name));
        if (cas is not null)
        {
            await context.BoolAsync(result.CasHeld);
            return;
        }

        await context.JsonAsync(w =>
        {
            w.WriteStartObject();
            w.WriteEndObject();
        });
    }

    public static (string Kind, string Name) KeyOf(ApiContext context, string missing) => KeyOf(context.Parameter, context, missing);

    /// <param name="text">KIND or KIND/NAME, where a bare NAME belongs to the request's namespace.</param>
    public static (string Kind, string Name) KeyOf(string text, ApiContext context, string missing)
    {
        var slash = text.IndexOf('/', StringComparison.Ordinal);
        var kind = slash < 0 ? text : text[..slash];
        if (kind.Length == 0)
            throw ApiException.BadRequest(missing);
        if (!ConfigEntryReader.IsKind(kind))
            throw new ApiException(400, $"invalid config entry kind: {JsonValues.Shown(kind)}") { Code = ApiErrorCode.UnknownConfigKind };
        var name = slash < 0 ? "" : text[(slash + 1)..];
        return name.Length == 0 || !ConfigEntryReader.IsNamespaced(kind) ? (kind, name)
            : name == Intention.Wildcard && context.Query.Value("ns") == Intention.Wildcard ? (kind, Intention.Everything)
            : (kind, QualifiedName.Resolve(context.SingleNamespace, name));
    }

    public static SetConfigEntry CommandOf(ConfigEntry entry, DateTimeOffset now) => new()
    {
        Entry = entry,
        Ids = entry is ServiceIntentions intentions ? [.. intentions.Sources.Select(_ => Guid.NewGuid().ToString("D"))] : [],
        At = now,
    };

    public static ConfigEntry Read(ReadOnlySpan<byte> body, ApiContext context, Action<RequestAccess, ConfigEntry> authorize)
    {
        try
        {
            return ConfigEntryReader.ReadNew(body, entry => authorize(context.Access, entry), context.SingleNamespace, context.RegexBudget);
        }
        catch (ConfigEntryException e)
        {
            throw ApiException.BadRequest(e.IsDecodeError ? $"Request decoding failed: {e.Message}" : e.Message);
        }
    }
}
