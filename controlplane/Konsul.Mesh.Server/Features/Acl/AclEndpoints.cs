using System.Globalization;
using System.Net;
using Konsul.Mesh.Api.Errors;
using Konsul.Mesh.Api.Http;
using Konsul.Mesh.Api.Json;
using Konsul.Mesh.Api.Replication;
using Konsul.Mesh.Server.Features.Federation;
using Konsul.Mesh.State.Acl;
using Konsul.Mesh.State.Commands;

namespace Konsul.Mesh.Server.Features.Acl;

/// <summary><c>/v1/acl/bootstrap</c>, <c>/v1/acl/replication</c>, and <c>/v1/internal/acl/authorize</c>.</summary>
internal sealed class AclEndpoints(
    AclApi api, ReplicatedState state, ApiSettings settings, PrimaryReplicator replicator, string dataDirectory, TimeProvider time)
    : IEndpoints
{
    /// <summary>
    /// To bootstrap again after losing all tokens, an operator writes the reset index to this file in the data directory.
    /// </summary>
    private const string ResetFile = "acl-bootstrap-reset";
    private const int MaxAuthorizations = 64;

    public IEnumerable<ApiRoute> Routes =>
    [
        new ApiRoute("/v1/acl/bootstrap") { IsShared = true }.Put(RouteRule.Anonymous, BootstrapAsync),
        AclApi.Route("/v1/acl/replication").Get(AclApi.Reads, ReplicationAsync),
        AclApi.Route("/v1/internal/acl/authorize").Post(RouteRule.Own, AuthorizeAsync),
    ];

    private async Task BootstrapAsync(ApiContext context)
    {
        api.RequireEnabled();
        RequireLocal(context);
        var body = await context.BodyAsync();
        var chosen = body.IsEmpty ? "" : BootstrapRequest.Shape.Decode(body.Span).BootstrapSecret;
        var token = InitialToken.Management(SecretIds.New(), AclApi.IdOrNew(chosen, "BootstrapSecret"), "Bootstrap Token (Global Management)", time.GetUtcNow());
        var result = await state.TryProposeAsync(new BootstrapAcl { Token = token, ResetIndex = TakeResetIndex() }, context.Aborted);
        if (!result.Success)
            throw new ApiException(result.Failure == ApplyFailure.Conflict ? 403 : 400, $"Permission denied: {result.Reason}");
        var acl = state.View.Acl;

        // Older clients read the secret from ID.
        await context.JsonAsync(w => AclResponse.WriteToken(w, acl.Token(token.Id) ?? token, acl, secret: true, more => more.WriteString("ID", token.SecretId)));
    }

    /// <summary>The first caller gets the management token, so it must not be whichever host is fastest.</summary>
    private static void RequireLocal(ApiContext context)
    {
        // A Unix socket has no address. A node agent on this host may be relaying for any other.
        var isOnLoopback = context.Http.Connection.RemoteIpAddress is not { } address || IPAddress.IsLoopback(address);
        var isLocal = isOnLoopback && !context.Http.Request.Headers.ContainsKey(ApiContext.AgentHeader);
        if (!isLocal)
        {
            throw new ApiException(
                403,
                "Permission denied: only a client on a server's own host may bootstrap the ACLs. Run \"konsulctl acl bootstrap\" "
                + "there, or start the servers with --initial-management-token");
        }
    }

    /// <summary>0 without a file. The file is single-use: if kept, it would allow another bootstrap after a restore.</summary>
    private ulong TakeResetIndex()
    {
        var path = Path.Combine(dataDirectory, ResetFile);
        if (state.View.Acl.BootstrapIndex == 0 || !File.Exists(path))
            return 0;
        try
        {
            _ = ulong.TryParse(File.ReadAllText(path).Trim(), NumberStyles.None, CultureInfo.InvariantCulture, out var index);
            File.Delete(path);
            return index;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            throw ApiException.Failed($"Cannot read and remove {ResetFile} in the data directory: {e.Message}");
        }
    }

    /// <summary>A secondary datacenter's replication status. Only the leader has all of it.</summary>
    private async Task ReplicationAsync(ApiContext context)
    {
        api.RequireEnabled();
        var records = settings.Primary is null ? null : replicator;
        await context.JsonAsync(w =>
        {
            w.WriteStartObject();
            w.WriteBoolean("Enabled", records is not null);
            w.WriteBoolean("Running", records is { Index: > 0 });
            w.WriteString("SourceDatacenter", settings.Primary ?? "");
            w.WriteString("ReplicationType", records is null ? "" : "tokens");
            w.WriteNumber("ReplicatedIndex", records?.Index ?? 0);
            w.WriteNumber("ReplicatedRoleIndex", records?.Index ?? 0);
            w.WriteNumber("ReplicatedTokenIndex", records?.Index ?? 0);
            w.WriteTime("LastSuccess", records?.LastSuccess ?? default);
            w.WriteString("LastError", "0001-01-01T00:00:00Z");
            w.WriteString("LastErrorMessage", "");
            w.WriteEndObject();
        });
    }

    private async Task AuthorizeAsync(ApiContext context)
    {
        api.RequireEnabled();
        var body = await context.BodyAsync();
        var questions = AuthorizationRequest.Shape.DecodeList(
            body.Span, MaxAuthorizations, static _ =>
            ApiException.BadRequest($"Refusing to process more than {MaxAuthorizations} authorizations at once"));
        var authorizer = context.Caller.Authorizer;
        await context.JsonAsync(w => w.WriteList(questions, (w, question) =>
        {
            w.WriteStartObject();
            w.WriteString("Resource", question.Resource);
            w.WriteNonEmpty("Segment", question.Segment);
            w.WriteNonEmpty("Namespace", question.Namespace);
            w.WriteString("Access", question.Access);
            w.WriteBoolean("Allow", authorizer.Allows(question.AclResource, question.AclAccess, question.AclName));
            w.WriteEndObject();
        }));
    }
}
