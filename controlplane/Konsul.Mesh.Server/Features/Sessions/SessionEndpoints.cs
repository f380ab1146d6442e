using Konsul.Mesh.Api.Authorization;
using Konsul.Mesh.Api.Errors;
using Konsul.Mesh.Api.Http;
using Konsul.Mesh.Api.Http.Blocking;
using Konsul.Mesh.Api.Json;
using Konsul.Mesh.Api.Replication;
using Konsul.Mesh.Model;
using Konsul.Mesh.Model.Acl;
using Konsul.Mesh.Model.Sessions;
using Konsul.Mesh.State;
using Konsul.Mesh.State.Events;
using Konsul.Mesh.State.Sessions;

namespace Konsul.Mesh.Server.Features.Sessions;

/// <summary><c>/v1/session/*</c></summary>
internal sealed class SessionEndpoints(ReplicatedState state, BlockingQueries queries, SessionRenewal renewal, ApiSettings settings) : IEndpoints
{
    public IEnumerable<ApiRoute> Routes =>
    [
        Route("/v1/session/create").Put(RouteRule.Handler, CreateAsync),
        Route("/v1/session/destroy/", "Missing session").Put(RouteRule.Handler, DestroyAsync),
        Route("/v1/session/renew/", "Missing session").Put(RouteRule.Handler, RenewAsync),
        Route("/v1/session/info/", "Missing session").Get(RouteRule.Filtered, InfoAsync),
        Route("/v1/session/node/", "Missing node name").Get(RouteRule.Filtered, NodeAsync),
        Route("/v1/session/list").Get(RouteRule.Filtered, ListAsync),
    ];

    private static ApiRoute Route(string pattern, string? missing = null) => new(pattern, missing) { Namespaced = true };

    private async Task CreateAsync(ApiContext context)
    {
        var bytes = await context.BodyAsync();
        var body = bytes.IsEmpty ? new SessionRequest() : SessionRequest.Shape.Decode(bytes.Span);
        if (settings.IsRemoteDatacenter(body.Datacenter))
        {
            await settings.ForwardToAsync(context, body.Datacenter);
            return;
        }

        var session = SessionTranslator.Translate(
            body, Guid.NewGuid().ToString("D"), context.Namespace, context.AgentNode ?? state.NodeName, state.View.Catalog);
        var result = await state.TryWriteAsync(context.Access, new CreateSession { Session = session }, context.Aborted);
        if (!result.Success)
            throw ApiException.Failed(result.Reason);
        await context.JsonAsync(w =>
        {
            w.WriteStartObject();
            w.WriteString("ID", session.Id);
            w.WriteEndObject();
        });
    }

    private async Task DestroyAsync(ApiContext context)
    {
        await state.WriteAsync(context.Access, new DestroySession { Key = KeyOf(context) }, context.Aborted);
        await context.BoolAsync(true);
    }

    private async Task RenewAsync(ApiContext context)
    {
        var view = await queries.ViewAsync(context);
        if (view.Sessions.Get(context.Namespace, context.Parameter) is not { } session)
            throw ApiException.NotFound($"Session id '{JsonValues.Shown(context.Parameter)}' not found");
        context.Access.Require(AclResource.Session, AclAccess.Write, NamespacedKey.Of(session.Namespace, session.Node));
        await renewal.RenewAsync(KeyOf(context), context.Aborted);
        context.SetReadHeaders(session.ModifyIndex);
        await context.JsonAsync(w => w.WriteList([session], SessionResponse.Write));
    }

    private Task InfoAsync(ApiContext context) => ReadAsync(context, Topic.Session(KeyOf(context)), view =>
    {
        var found = view.Sessions.Get(context.Namespace, context.Parameter) is { } session && context.Sees.Session(session) ? session : null;
        return new BlockingResult<IEnumerable<Session>>(
            found?.ModifyIndex ?? view.Sessions.Index, found is null ? [] : [found], Missing: found is null);
    });

    private Task NodeAsync(ApiContext context) => ReadAsync(context, Topic.SessionsOn(context.Parameter), view =>
        new BlockingResult<IEnumerable<Session>>(
            view.Sessions.Index, view.Sessions.OnNode(context.Namespace, context.Parameter).Where(context.Sees.Session)));

    private Task ListAsync(ApiContext context) => ReadAsync(context, Topic.Sessions, view =>
        new BlockingResult<IEnumerable<Session>>(view.Sessions.Index, view.Sessions.List(context.Namespace).Where(context.Sees.Session)));

    private async Task ReadAsync(ApiContext context, Topic topic, Func<StateView, BlockingResult<IEnumerable<Session>>> read)
    {
        var sessions = await queries.ReadAsync(context, [topic], read);
        await FilteredResponse.ListAsync(context, sessions, SessionResponse.Write);
    }

    /// <summary>Session IDs never contain the namespace marker, so an ID that does is invalid.</summary>
    private static string KeyOf(ApiContext context) => NamespacedKey.Of(context.Namespace, context.Parameter);
}
