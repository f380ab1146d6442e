using System.Globalization;
using Konsul.Mesh.Api.Authorization;
using Konsul.Mesh.Api.Errors;
using Konsul.Mesh.Api.Http;
using Konsul.Mesh.Api.Http.Blocking;
using Konsul.Mesh.Api.Json;
using Konsul.Mesh.Api.Replication;
using Konsul.Mesh.Contracts;
using Konsul.Mesh.Contracts.History;
using Konsul.Mesh.Contracts.Routes;
using Konsul.Mesh.Model;
using Konsul.Mesh.Model.Acl;
using Konsul.Mesh.Model.ConfigEntries;
using Konsul.Mesh.Server.Features.ConfigEntries;
using Konsul.Mesh.Server.Features.Traffic;
using Konsul.Mesh.State;
using Konsul.Mesh.State.ConfigEntries;
using Konsul.Mesh.State.History;

namespace Konsul.Mesh.Server.Features.History;

/// <summary>The revisions of config entries, under the entries' own ACLs.</summary>
internal sealed class HistoryEndpoints(
    ReplicatedState state, BlockingQueries queries, ApiSettings settings, EmptySubsets emptySubsets, TimeProvider time) : IEndpoints
{
    private const string MissingKey = "Must provide both a kind and name";

    private readonly EntryWrites _writes = new(state, time);

    public IEnumerable<ApiRoute> Routes =>
    [
        new ApiRoute(HistoryRoutes.History.Prefix) { IsShared = true, ReadsPrimary = true, AllNamespaces = true }
            .Get(RouteRule.Handler, GetAsync),
        new ApiRoute(HistoryRoutes.RollBackEntry.Prefix) { IsShared = true, AllNamespaces = true }.Post(RouteRule.Handler, RollBackAsync),
        new ApiRoute(HistoryRoutes.Changes.Path) { AllNamespaces = true }.Get(RouteRule.Filtered, ListAsync),
    ];

    /// <summary>The description of a token, which only acl:read reveals.</summary>
    public static string ActorName(RequestAccess access, StateView view, string actor) =>
        access.Allows(AclResource.Acl, AclAccess.Read, "") ? view.Acl.Token(actor)?.Description ?? "" : "";

    private static (string Kind, string Name) KeyOf(ApiContext context) =>
        ConfigEndpoints.KeyOf(context, MissingKey) is (_, not "") key ? key : throw ApiException.BadRequest(MissingKey);

    private static List<Revision> RevisionsOf(StateView view, string kind, string name) =>
        view.History.Of(kind, name, view.Config.Find(kind, name)) is [_, ..] revisions
            ? revisions
            : throw ApiException.NotFound($"Config entry \"{kind}\" / \"{JsonValues.Shown(name)}\" does not exist and has no history");

    private static Revision Target(List<Revision> revisions, string to)
    {
        var (oldest, newest) = (revisions[0], revisions[^1]);
        if (to.Length == 0)
        {
            return revisions.ElementAtOrDefault(^2) ?? throw ApiException.NotFound(
                $"{newest.Kind}/{newest.Name} has no earlier revision. To undo its creation, delete it");
        }

        return revisions.FindLast(r => r.Stamp.Name == to || r.Number.ToString(CultureInfo.InvariantCulture) == to)
            ?? throw ApiException.NotFound(
                $"{newest.Kind}/{newest.Name} has no revision \"{JsonValues.Shown(to)}\": {oldest.Number} to {newest.Number} are kept");
    }

    private static string ActionOf(Revision revision, StateView view)
    {
        if (revision.Entry is null)
            return EntryAction.Delete;
        var isNew = revision.Entry.CreateIndex == revision.Index && view.History.Beside(revision, -1)?.Entry is null;
        return isNew ? EntryAction.Create : EntryAction.Update;
    }

    private async Task GetAsync(ApiContext context)
    {
        var (kind, name) = KeyOf(context);
        ConfigPermissions.RequireRead(context.Access, kind, name);
        var view = await queries.ViewAsync(context);
        var revisions = RevisionsOf(view, kind, name).AsEnumerable().Reverse();
        var removed = new RemovedCredentials(view.Config.Find(kind, name));
        var shown = revisions.Select(r => new EntryRevision(SummaryOf(context, view, r)) { Entry = removed.Hide(r.Entry) });
        await context.JsonAsync([.. shown], MeshJson.Default.IReadOnlyListEntryRevision);
    }

    private async Task RollBackAsync(ApiContext context)
    {
        var (kind, name) = KeyOf(context);
        ConfigPermissions.RequireWrite(context.Access, kind, name);
        ConfigPermissions.RequireRead(context.Access, kind, name);
        await state.BarrierAsync(context.Aborted);
        var revisions = RevisionsOf(state.View, kind, name);
        var (current, target) = (revisions[^1], Target(revisions, context.Query.Value("to")));
        var stamp = RevisionNames.StampOf(context) with { Reason = $"rollback to revision {target.Number}" };
        var index = current.Entry?.ModifyIndex ?? 0;
        ConfigCommand command = target.Entry is { } entry
            ? ConfigEndpoints.CommandOf(entry, time.GetUtcNow()) with { Cas = index, Stamp = stamp }
            : new DeleteConfigEntry { Kind = kind, Name = name, Cas = index, Stamp = stamp };
        var isStale = CasParameter.Of(context.Query) is { } cas && cas != (ulong)current.Number;
        if (isStale
            || ((current.Entry ?? target.Entry) is not null && !(await _writes.WriteAsync(context, command, (kind, name))).CasHeld))
            throw new ApiException(409, $"{kind}/{name} was modified concurrently");

        var view = state.View;
        ConfigEndpoints.WarnOfRestored(context, [target.Entry]);
        ConfigEndpoints.Warn(context, view, target.Entry is null ? [] : [target.Entry]);
        emptySubsets.Warn(context, [name], view);
        await context.JsonAsync(WithEntry(context, view, RevisionsOf(view, kind, name)[^1]), MeshJson.Default.EntryRevision);
    }

    private async Task ListAsync(ApiContext context)
    {
        var (window, service) = (TrafficQuery.Window(context) ?? TimeSpan.MaxValue, TrafficQuery.Service(context, "service"));
        var limit = TrafficQuery.Number(context, "limit", 1, 5000) ?? 100;
        if (service is not null)
            context.Access.Require(AclResource.Service, AclAccess.Read, PeeredName.ServiceOf(service));
        var view = await queries.ViewAsync(context);
        var (aliases, now) = (new ServiceAliases(view), time.GetUtcNow());
        var revisions = view.History.All.Where(r => now - r.Stamp.Time <= window).OrderByDescending(r => r.Index)
            .Where(r => IsRequested(r) && ConfigPermissions.Sees(context.Access, r.Kind, r.Name)).Take(limit).ToList();
        await context.JsonAsync(revisions.ConvertAll(r => SummaryOf(context, view, r)), MeshJson.Default.IReadOnlyListRevisionSummary);

        bool IsRequested(Revision revision) => service is null
            ? ConfigEndpoints.IsInNamespace(context, revision.Kind, revision.Name)
            : AffectedCalls.Of(view, revision).Any(scope => scope.Subject == service || scope.IsFrom(service, aliases)
                || (scope is not { Source: not null, HasWildcard: true } && scope.Reaches(service, aliases)));
    }

    private EntryRevision WithEntry(ApiContext context, StateView view, Revision revision) =>
        new(SummaryOf(context, view, revision)) { Entry = EntryJson.Of(revision.Entry) };

    private RevisionSummary SummaryOf(ApiContext context, StateView view, Revision revision) => new()
    {
        Kind = revision.Kind,
        Name = revision.Name,

        // A rollback takes the primary's numbers, which a secondary does not know.
        Revision = settings.Primary is null ? revision.Number : 0,
        Index = revision.Index,
        Time = revision.Stamp.Time,
        Actor = revision.Stamp.Actor,
        ActorName = ActorName(context.Access, view, revision.Stamp.Actor),
        Username = revision.Stamp.Username ?? "",
        RevisionName = revision.Stamp.Name,
        Action = ActionOf(revision, view),
        Reason = revision.Stamp.Reason,
        Rollout = revision.Stamp.Rollout,
        UndoesRollout = UndoReason.IsOn(revision.Stamp),
    };
}
