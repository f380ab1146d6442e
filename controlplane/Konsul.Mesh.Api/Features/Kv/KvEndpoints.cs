using System.Buffers;
using System.Collections;
using System.Globalization;
using Konsul.Mesh.Api.Authorization;
using Konsul.Mesh.Api.Errors;
using Konsul.Mesh.Api.Http;
using Konsul.Mesh.Api.Http.Blocking;
using Konsul.Mesh.Api.Json;
using Konsul.Mesh.Api.Replication;
using Konsul.Mesh.Contracts.Routes;
using Konsul.Mesh.Model;
using Konsul.Mesh.Model.Acl;
using Konsul.Mesh.Model.Kv;
using Konsul.Mesh.State;
using Konsul.Mesh.State.Commands;
using Konsul.Mesh.State.Events;
using Konsul.Mesh.State.Kv;
using Konsul.Mesh.State.Sessions;

namespace Konsul.Mesh.Api.Features.Kv;

/// <summary><c>/v1/kv/:key</c>. A key is any text; it may end in a slash and hold encoded ones.</summary>
/// <param name="references">Resolves values for <c>?resolve</c>; null on an agent, which has no secrets.</param>
public sealed class KvEndpoints(ReplicatedState state, BlockingQueries queries, IValueResolver? references = null)
    : IEndpoints
{
    /// <summary>Mutually exclusive PUT parameters.</summary>
    private static readonly string[] ExclusiveParameters = ["acquire", "release", "cas", "rollback"];
    private static readonly TimeSpan MinTtl = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan MaxTtl = TimeSpan.FromDays(3650);

    public ValueLimits Limits { get; init; } = new();

    /// <summary>Whether listing keys requires <c>key:list</c>; otherwise lists are filtered only.</summary>
    public Func<bool> HasListPolicy { get; init; } = static () => false;

    public IEnumerable<ApiRoute> Routes =>
    [
        new ApiRoute("/v1/kv/") { MaxBody = Limits.Value, Namespaced = true, HasGlobalKeys = true }
            .Get(RouteRule.Handler, GetAsync).Put(RouteRule.Handler, PutAsync).Delete(RouteRule.Handler, DeleteAsync)
            .Post(RouteRule.Handler, PurgeAsync),
    ];

    private Task GetAsync(ApiContext context)
    {
        var (key, query) = (KeyOf(context), context.Query);
        var lists = query.Has("keys") || query.Has("recurse");
        if (lists && HasListPolicy())
            context.Access.Require(AclResource.Key, AclAccess.List, key);
        if (lists && context.Caller.IsAnonymous && !context.Caller.Authorizer.AllowsPrefix(AclResource.Key, AclAccess.Read, key))
            context.Http.Response.Headers[FilterHeaders.MayBeFiltered] = "true";
        if (query.Has("resolve") && Array.Find(["keys", "versions", "version"], query.Has) is { } other)
            throw ApiException.BadRequest($"Conflicting flags: resolve and {other}");
        var stored = context.ReadsCopies ? GlobalKeys.CopyOf(key) : key;
        if (query.Has("keys"))
            return KeysAsync(context, stored);
        if (query.Has("recurse"))
            return ListAsync(context, stored);
        RequireKey(context);
        context.Access.Require(AclResource.Key, AclAccess.Read, key);
        if (context.ReadsCopies && (query.Has("versions") || query.Has("version")))
            throw ApiException.DatacenterUnreachable("only the primary datacenter has the versions of a global key");
        if (query.Has("versions"))
            return VersionsAsync(context, key);
        return query.Has("version") ? VersionAsync(context, key, Number(query, "version")!.Value) : OneAsync(context, stored);
    }

    private async Task OneAsync(ApiContext context, string key)
    {
        var entry = (await ReadEntriesAsync(
            context, Topic.KvKey(key), view => (view.Kv.EntryIndex(key), view.Kv.Get(key) is { } found ? [found] : []))).SingleOrDefault();

        if (entry is null)
            await context.EmptyAsync(404);
        else if (context.Query.Has("raw"))
            await RawAsync(context, entry.Value);
        else
            await context.JsonAsync(w => w.WriteList([GlobalKeys.Original(entry)], KvResponse.Write));
    }

    private async Task ListAsync(ApiContext context, string prefix)
    {
        var entries = await ReadEntriesAsync(
            context, Topic.KvPrefix(prefix),
            view => (view.Kv.PrefixIndex(prefix), view.Kv.List(prefix).Select(GlobalKeys.Original).Where(context.Sees.Key)));

        if (!entries.Any())
            await context.EmptyAsync(404);
        else
            await context.ListAsync(entries, KvResponse.Write);
    }

    /// <returns>A query over one view, which holds no entries.</returns>
    private async Task<IEnumerable<KvEntry>> ReadEntriesAsync(
        ApiContext context, Topic topic, Func<StateView, (ulong, IEnumerable<KvEntry>)> read)
    {
        var resolver = context.Query.Has("resolve") ? references ?? throw new ApiException(503, "Only a server can resolve values") : null;
        var (seen, entries) = await queries.ReadAsync(context, resolver is null ? [topic] : [topic, resolver.Targets], view =>
        {
            var (index, found) = read(view);
            return new BlockingResult<(StateView, IEnumerable<KvEntry>)>(
                Math.Max(index, resolver?.IndexOf(view, found) ?? 0), (view, found), Missing: !found.Any());
        });
        if (resolver is null)
            return entries;

        foreach (var entry in entries)
            resolver.Require(context, seen, entry);

        return entries.Select(entry => resolver.Resolve(seen, entry));
    }

    private async Task KeysAsync(ApiContext context, string prefix)
    {
        // The second spelling is in old clients.
        var separator = context.Query.Value("separator") is { Length: > 0 } given ? given : context.Query.Value("seperator");
        var keys = await queries.ReadAsync(context, [Topic.KvPrefix(prefix)], view =>
        {
            var found = view.Kv.Keys(prefix, separator, key => context.Sees.Key(GlobalKeys.Original(key)));
            return new BlockingResult<IEnumerable<string>>(view.Kv.PrefixIndex(prefix), found, Missing: !found.Any());
        });

        if (!keys.Any() && context.Parameter.Length > 0)
            await context.EmptyAsync(404);
        else
            await context.ListAsync(keys, static (writer, key) => writer.WriteStringValue(key));
    }

    private async Task VersionsAsync(ApiContext context, string key)
    {
        var versions = await ReadVersionsAsync(context, key, version => true);
        if (versions.Count == 0)
            await context.EmptyAsync(404);
        else
            await context.ListAsync(versions, (writer, v) => KvResponse.WriteVersion(writer, context.Parameter, v));
    }

    private async Task VersionAsync(ApiContext context, string key, ulong version)
    {
        if (await ReadVersionsAsync(context, key, v => v.Version == version) is not [var found])
            await context.EmptyAsync(404);
        else if (context.Query.Has("raw"))
            await RawAsync(context, found.Value);
        else
            await context.JsonAsync(w => w.WriteList([found], (writer, v) => KvResponse.WriteVersion(writer, context.Parameter, v)));
    }

    /// <summary>A value that was overwritten or deleted is only for tokens that could restore it.</summary>
    private async Task<List<KvVersion>> ReadVersionsAsync(ApiContext context, string key, Func<KvVersion, bool> isWanted)
    {
        // A purge leaves the entry's own index alone.
        var versions = await queries.ReadAsync(context, [Topic.KvKey(key)], view =>
        {
            var wanted = view.Kv.Versions(key).Where(isWanted).ToList();
            return new BlockingResult<List<KvVersion>>(view.Kv.Index, wanted, Missing: wanted.Count == 0);
        });
        var mayWrite = context.Access.Allows(AclResource.Key, AclAccess.Write, key);
        var visible = versions.FindAll(version => context.Sees.Note(mayWrite || version.ReplacedIndex == 0));
        if (visible.Count == 0 && versions.Count > 0)
            context.Access.Require(AclResource.Key, AclAccess.Write, key);
        return visible;
    }

    private static Task RawAsync(ApiContext context, ReadOnlyMemory<byte> value)
    {
        // Values are untrusted, so a browser must not render one as a page of this origin.
        var headers = context.Http.Response.Headers;
        headers.XContentTypeOptions = "nosniff";
        headers.ContentSecurityPolicy = "sandbox";
        return context.SendAsync(200, "text/plain", new SteppedBody(Write), isCompressible: false);

        // In one step, so that a value of any size has a Content-Length and is read only once.
        IEnumerable Write(IBufferWriter<byte> output)
        {
            value.Span.CopyTo(output.GetSpan(value.Length));
            output.Advance(value.Length);
            yield break;
        }
    }

    private async Task PutAsync(ApiContext context)
    {
        RequireKey(context);
        RefusePurge(context);
        var query = context.Query;
        if (ExclusiveParameters.Count(query.Has) is > 1 and var several)
            throw ApiException.BadRequest($"Conflicting flags: {string.Join(" and ", ExclusiveParameters.Where(query.Has).Take(several))}");
        var ttl = TtlOf(query);
        if (ttl > TimeSpan.Zero && (query.Has("acquire") || query.Has("release") || query.Has("rollback")))
            throw ApiException.BadRequest("Conflicting flags: ttl can only be used with a plain write or with cas");

        var (key, flags) = (KeyOf(context), Number(query, "flags") ?? 0);
        context.Access.Require(AclResource.Key, AclAccess.Write, key);
        var value = await context.BodyAsync();
        ValueLimits.CheckGlobal(context, value.Length);
        if (query.Has("acquire"))
            await LockAsync(context, new KvLock { Key = key, Value = value, Flags = flags, Session = query.Value("acquire") });
        else if (query.Has("release"))
            await LockAsync(context, new KvUnlock { Key = key, Value = value, Flags = flags, Session = query.Value("release") });
        else if (query.Has("rollback"))
            await WriteAsync(context, new KvRollback { Key = key, Version = Number(query, "rollback")!.Value });
        else
            await WriteAsync(context, new KvSet { Key = key, Value = value, Flags = flags, Cas = Number(query, "cas"), Ttl = ttl });
    }

    /// <summary>A mark outlives its key only until the leader's next sweep.</summary>
    private static Command Marking(ApiContext context, Command command) =>
        context.IsGlobal && command is not KvDelete ? new Batch { Commands = [command, GlobalKeys.Mark(KeyOf(context))] } : command;

    private async Task WriteAsync(ApiContext context, Command command)
    {
        var result = await state.WriteAsync(context.Access, command, context.Aborted, (_, c) => Marking(context, c));
        await context.BoolAsync(result.CasHeld);
    }

    /// <summary>An unknown session is a 500 in Consul; Patroni matches the start of the text.</summary>
    private async Task LockAsync(ApiContext context, Command command)
    {
        var result = await state.TryWriteAsync(context.Access, command, context.Aborted, (_, c) => Marking(context, c));
        if (result is { Success: false, CasHeld: true })
            throw ApiException.Failed(result.Reason);
        await context.BoolAsync(result.CasHeld);
    }

    private async Task DeleteAsync(ApiContext context)
    {
        RefusePurge(context);
        var recurse = context.Query.Has("recurse");
        if (!recurse)
            RequireKey(context);
        if (recurse && context.Query.Has("cas"))
            throw ApiException.BadRequest("Conflicting flags: recurse and cas");
        var key = KeyOf(context);
        await WriteAsync(context, new KvDelete { Key = key, Recurse = recurse, Cas = Number(context.Query, "cas") });
    }

    /// <summary>It has a method of its own, because an older server would ignore the parameter and write or delete the key.</summary>
    private async Task PurgeAsync(ApiContext context)
    {
        var recurse = context.Query.Has("recurse");
        if (!context.Query.Has("purge"))
            throw ApiException.BadRequest("POST requires the parameter purge; write a value with PUT");
        if (!recurse)
            RequireKey(context);
        var result = await state.WriteAsync(context.Access, new KvPurge { Key = KeyOf(context), Recurse = recurse }, context.Aborted);
        await context.BoolAsync(result.Changed);
    }

    private static void RefusePurge(ApiContext context)
    {
        if (context.Query.Has("purge"))
            throw ApiException.BadRequest("The parameter purge requires the method POST");
    }

    private static string KeyOf(ApiContext context) => NamespacedKey.Of(context.Namespace, context.Parameter);

    private static void RequireKey(ApiContext context)
    {
        if (context.Parameter.Length == 0)
            throw ApiException.BadRequest("Missing key name");
    }

    private static TimeSpan TtlOf(QueryParameters query)
    {
        if (!query.Has("ttl"))
            return TimeSpan.Zero;
        var text = query.Value("ttl");
        return GoDuration.TryParse(text, out var ttl) && ttl >= MinTtl && ttl <= MaxTtl
            ? ttl
            : throw ApiException.BadRequest($"Invalid ttl value \"{JsonValues.Shown(text)}\": not a duration from 1s to 87600h");
    }

    /// <summary>A malformed number is a client error, but Consul returns 500.</summary>
    private static ulong? Number(QueryParameters query, string name)
    {
        if (!query.Has(name))
            return null;
        var text = query.Value(name);
        return ulong.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out var value)
            ? value
            : throw ApiException.Failed($"Invalid {name} value \"{JsonValues.Shown(text)}\": not a number from 0 to 18446744073709551615");
    }
}
