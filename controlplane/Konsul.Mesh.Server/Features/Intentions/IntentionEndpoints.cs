using System.Collections.Immutable;
using Konsul.Mesh.Api.Authorization;
using Konsul.Mesh.Api.Errors;
using Konsul.Mesh.Api.Features.Registration;
using Konsul.Mesh.Api.Http;
using Konsul.Mesh.Api.Http.Blocking;
using Konsul.Mesh.Api.Json;
using Konsul.Mesh.Api.Replication;
using Konsul.Mesh.Discovery.Translation;
using Konsul.Mesh.Model;
using Konsul.Mesh.Model.Acl;
using Konsul.Mesh.Model.ConfigEntries;
using Konsul.Mesh.Model.Intentions;
using Konsul.Mesh.Server.Authorization;
using Konsul.Mesh.State;
using Konsul.Mesh.State.Commands;
using Konsul.Mesh.State.ConfigEntries;
using Konsul.Mesh.State.Events;

namespace Konsul.Mesh.Server.Features.Intentions;

/// <summary><c>/v1/connect/intentions*</c>.</summary>
internal sealed class IntentionEndpoints(ReplicatedState state, BlockingQueries queries, ClusterSecurity security, TimeProvider time)
    : IEndpoints
{
    private const string NotFound = "Intention not found";

    private readonly IntentionWrites _writes = new(state, time);

    public IEnumerable<ApiRoute> Routes =>
    [
        new ApiRoute("/v1/connect/intentions") { IsShared = true, AllNamespaces = true }
            .Get(RouteRule.Filtered, ListAsync).Post(RouteRule.Handler, CreateAsync),
        new ApiRoute("/v1/connect/intentions/exact") { IsShared = true, AllNamespaces = true }
            .Get(RouteRule.Handler, GetExactAsync).Put(RouteRule.Handler, PutExactAsync).Delete(RouteRule.Handler, DeleteExactAsync),
        new ApiRoute("/v1/connect/intentions/match") { AllNamespaces = true }.Get(RouteRule.Handler, MatchAsync),
        new ApiRoute("/v1/connect/intentions/check") { AllNamespaces = true }.Get(RouteRule.Handler, CheckAsync),
        new ApiRoute("/v1/connect/intentions/", "Missing intention ID") { IsShared = true, AllNamespaces = true }
            .Get(RouteRule.Handler, GetByIdAsync).Put(RouteRule.Handler, PutByIdAsync).Delete(RouteRule.Handler, DeleteByIdAsync),
    ];

    private async Task ListAsync(ApiContext context)
    {
        var all = await queries.ReadAsync(
            context, [Topic.Intentions],
            view => new BlockingResult<IEnumerable<Intention>>(view.Intentions.Index, view.Intentions.All.Where(IsListed)));
        await FilteredResponse.ListAsync(context, all, IntentionResponse.Write);

        // An intention belongs to its destination's namespace; one for every namespace appears in each.
        bool IsListed(Intention i) =>
            (i.DestinationName == Intention.Everything || context.Includes(QualifiedName.NamespaceOf(i.DestinationName)))
            && context.Sees.Intention(i);
    }

    private async Task CreateAsync(ApiContext context)
    {
        var body = await context.DecodeAsync(IntentionRequest.Shape);
        var unnamed = QualifiedName.Of(context.SingleNamespace, "");
        var (source, destination) = (body.Source(unnamed), body.Destination(unnamed));
        RequireWrite(context, destination);
        var intention = New(body, source, destination);
        await state.BarrierAsync(context.Aborted);
        IntentionWrites.RefuseExemption(context, state.View, intention);
        var result = await state.TryWriteAsync(
            context.Access, new UpsertIntention { Intention = intention, CreateOnly = true }, context.Aborted);
        if (result.Failure == ApplyFailure.Conflict)
            throw ApiException.Failed($"duplicate intention found: {source} to {destination}");
        if (!result.Success)
            throw ApiException.BadRequest(result.Reason);
        await context.JsonAsync(w =>
        {
            w.WriteStartObject();
            w.WriteString("ID", result.IntentionId);
            w.WriteEndObject();
        });
    }

    private Task GetExactAsync(ApiContext context)
    {
        var (source, destination) = Pair(context);
        return OneAsync(context, Topic.IntentionsFor(destination), view => view.Intentions.Get(source, destination));
    }

    private async Task PutExactAsync(ApiContext context)
    {
        var (source, destination) = Pair(context);
        RequireWrite(context, destination);
        var body = await context.DecodeAsync(IntentionRequest.Shape);
        RequireSame("SourceName", body.Source(source), source);
        RequireSame("DestinationName", body.Destination(destination), destination);
        await _writes.UpsertAsync(context, New(body, source, destination));
        NameWarnings.Add(context, state.View, [source, destination]);
        await context.BoolAsync(true);
    }

    private async Task DeleteExactAsync(ApiContext context)
    {
        var (source, destination) = Pair(context);
        await _writes.DeleteAsync(context, new DeleteIntention { SourceName = source, DestinationName = destination });
        await context.BoolAsync(true);
    }

    private Task GetByIdAsync(ApiContext context)
    {
        var id = Id(context);
        return OneAsync(context, Topic.Intentions, view => view.Intentions.ById(id));
    }

    private async Task PutByIdAsync(ApiContext context)
    {
        var id = Id(context);
        var body = await context.DecodeAsync(IntentionRequest.Shape);
        var view = await context.Access.ReadViewAsync(state, context.Aborted);
        var known = view.Intentions.ById(id) ?? throw ApiException.NotFound(NotFound);
        RequireWrite(context, known.DestinationName);
        var (source, destination) = (body.Source(known.SourceName), body.Destination(known.DestinationName));
        RequireWrite(context, destination);
        await _writes.UpsertAsync(context, New(body, source, destination) with { Id = id });
        await context.BoolAsync(true);
    }

    private async Task DeleteByIdAsync(ApiContext context)
    {
        var id = Id(context);
        await _writes.DeleteAsync(context, new DeleteIntention { Id = id });
        await context.BoolAsync(true);
    }

    private async Task MatchAsync(ApiContext context)
    {
        var by = Required(context.Query, "by");
        if (by is not ("source" or "destination"))
            throw ApiException.Failed("'by' parameter must be one of 'source' or 'destination'");
        Required(context.Query, "name");

        // Clients look each result up by the name that they sent, except that the default namespace's prefix is dropped.
        var names = context.Query.Values("name").Select(text => (Key: text, Name: Qualified(context, text)))
            .Select(n => context.SingleNamespace.Length == 0 && Intention.Covers(Intention.Wildcard, n.Name) ? (Key: n.Name, n.Name) : n)
            .Distinct().ToList();
        foreach (var (_, name) in names)
            context.Access.Require(AclResource.Intention, AclAccess.Read, name);
        var topics = by == "source" ? [Topic.Intentions] : names.Select(n => Topic.IntentionsFor(n.Name)).ToList();
        var view = await queries.ReadAsync(context, topics, v => new BlockingResult<StateView>(v.Intentions.Index, v));
        await context.JsonAsync(w =>
        {
            w.WriteStartObject();
            foreach (var (key, name) in names)
            {
                w.WritePropertyName(key);
                var matches = by == "source" ? view.Intentions.ForSource(name) : view.Intentions.ForDestination(name);

                // A client that enforces the result and does not know SourcePeer would apply a peer's intention to local callers.
                var applicable = matches.Where(i => by == "source" || !PeeredName.IsPeered(i.SourceName));
                w.WriteList(applicable.Where(context.Sees.Intention), IntentionResponse.Write);
            }

            w.WriteEndObject();
        });
    }

    private Task CheckAsync(ApiContext context)
    {
        var (source, destination) = Pair(context);

        // The response gives no reason, so service:read is enough.
        context.Access.Require(AclResource.Service, AclAccess.Read, destination);
        var decision = SidecarPolicy.DecideConnection(state.View, source, destination, security.AllowsCallsByDefault);
        return context.JsonAsync(w =>
        {
            w.WriteStartObject();
            w.WriteBoolean("Allowed", decision.Allowed);
            w.WriteEndObject();
        });
    }

    private async Task OneAsync(ApiContext context, Topic topic, Func<StateView, Intention?> find)
    {
        var intention = await queries.ReadAsync(context, [topic], view =>
        {
            var found = find(view);
            return new BlockingResult<Intention?>(found?.ModifyIndex ?? view.Intentions.Index, found, Missing: found is null);
        });
        if (intention is null)
            throw ApiException.NotFound(NotFound);
        if (!context.Sees.Intention(intention))
            throw context.Access.Refused(AclResource.Intention, AclAccess.Read);
        await context.JsonAsync(w => IntentionResponse.Write(w, intention));
    }

    /// <summary>The destination decides who may call it.</summary>
    private static void RequireWrite(ApiContext context, string destination) => context.Access.Require(AclResource.Intention, AclAccess.Write, destination);

    private Intention New(IntentionRequest body, string source, string destination)
    {
        CheckSide("SourceName", source, Intention.CheckSource);
        CheckSide("DestinationName", destination, Intention.CheckName);
        ServiceTranslator.CheckMeta("Invalid Intention Meta", body.Meta);
        var permissions = Permissions(body, destination);
        if (!permissions.IsEmpty && body.Action is not null)
            throw ApiException.BadRequest("Action must be omitted if Permissions are specified");
        var now = time.GetUtcNow();
        return new Intention
        {
            Id = Guid.NewGuid().ToString("D"),
            SourceName = source,
            DestinationName = destination,
            Action = permissions.IsEmpty ? body.Action ?? throw ApiException.BadRequest("Action must be set to allow or deny") : IntentionAction.Deny,
            Permissions = permissions,
            Description = body.Description.Length <= 512 ? body.Description : throw ApiException.BadRequest("Description must not be longer than 512 characters"),
            Meta = body.Meta,
            CreatedAt = now,
            UpdatedAt = now,
        };
    }

    private static ImmutableArray<IntentionPermission> Permissions(IntentionRequest body, string destination)
    {
        try
        {
            return body.PermissionsJson.IsEmpty ? [] : ConfigEntryReader.ReadPermissions(body.PermissionsJson.Span, "Permissions", destination);
        }
        catch (ConfigEntryException e)
        {
            throw new DecodeException(e.Message);
        }
    }

    private static (string Source, string Destination) Pair(ApiContext context) =>
        (Qualified(context, Required(context.Query, "source")), Qualified(context, Required(context.Query, "destination")));

    private static string Required(QueryParameters query, string name) =>
        query.Value(name) is { Length: > 0 } value ? value : throw ApiException.Failed($"required query parameter '{name}' not set");

    /// <summary>Accepts <c>name</c> (in the request's namespace), <c>namespace/name</c> and <c>default/namespace/name</c>.</summary>
    private static string Qualified(ApiContext context, string text) => text.Split('/') switch
    {
        [var name] => QualifiedName.Of(context.SingleNamespace, name),

        // Consul's form of NAME@PEER.
        [['p', 'e', 'e', 'r', ':', _, ..] peer, _, ..] and { Length: <= 3 } =>
            PeeredName.Of(Qualified(context, text[(peer.Length + 1)..]), peer["peer:".Length..]),
        ([_, _] or ["default", _, _]) and [.., var ns, var name] when ns == Intention.Wildcard || Names.CheckName(ns) is null =>
            QualifiedName.Of(ns, name),
        _ => throw ApiException.BadRequest(
            $"Invalid name \"{JsonValues.Shown(text)}\": expected NAME or NAMESPACE/NAME; only the default partition exists"),
    };

    private static void CheckSide(string field, string name, Func<string, string?> check)
    {
        if (check(name) is { } wrong)
            throw ApiException.BadRequest($"Invalid intention: {field} \"{JsonValues.Shown(name)}\" {wrong}");
    }

    private static void RequireSame(string field, string inBody, string inQuery)
    {
        if (inBody != inQuery)
            throw ApiException.BadRequest(
                $"{field} in the body (\"{JsonValues.Shown(inBody)}\") does not match the query string (\"{JsonValues.Shown(inQuery)}\")");
    }

    private static string Id(ApiContext context) => Guid.TryParseExact(context.Parameter, "D", out var id)
        ? id.ToString("D")
        : throw ApiException.BadRequest($"Invalid intention ID \"{JsonValues.Shown(context.Parameter)}\": not a UUID");
}
