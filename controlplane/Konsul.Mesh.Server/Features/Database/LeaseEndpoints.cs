using System.Text.Json.Nodes;
using Konsul.Mesh.Api.Errors;
using Konsul.Mesh.Api.Http;
using Konsul.Mesh.Api.Http.Blocking;
using Konsul.Mesh.Model.Acl;
using Konsul.Mesh.Server.Features.Secrets;
using Konsul.Mesh.Server.Features.Vault;
using Microsoft.AspNetCore.Http;

namespace Konsul.Mesh.Server.Features.Database;

/// <summary>
/// Issues database credentials and serves Vault's lease API for them. Read access to a role issues credentials, and renews or revokes a
/// lease whose ID is known. Listing leases and revoking by prefix require write access.
/// </summary>
internal sealed class LeaseEndpoints(DatabaseLeases leases, BlockingQueries queries, SecretGuard guard, TimeProvider time) : IEndpoints
{
    private static readonly RouteRule ByRole = RouteRule.Handler;

    public IEnumerable<ApiRoute> Routes =>
    [
        guard.Route("/v1/database/creds/").Get(RouteRule.Read(AclResource.Database), IssueAsync),
        guard.Route("/v1/sys/leases/lookup").Write(ByRole, LookupAsync),
        guard.Route("/v1/sys/leases/lookup/").Get(ByRole, ListAsync).On("LIST", ByRole, ListAsync),
        guard.Route("/v1/sys/leases/renew").Write(ByRole, RenewAsync),
        guard.Route("/v1/sys/leases/revoke").Write(ByRole, RevokeAsync),
        guard.Route("/v1/sys/leases/revoke/").Write(ByRole, RevokeAsync),
        guard.Route("/v1/sys/leases/revoke-prefix/").Write(ByRole, context => RevokePrefixAsync(context, force: false)),
        guard.Route("/v1/sys/leases/revoke-force/").Write(ByRole, context => RevokePrefixAsync(context, force: true)),
    ];

    /// <summary>The lease ID of the path or the body, once the token is checked.</summary>
    private static string LeaseId(ApiContext context, VaultRequest request)
    {
        var id = context.Parameter.Length > 0 ? context.Parameter : request.Required("lease_id");
        if (id.Split('/') is not ["database", "creds", var role, { Length: > 0 }])
            throw DatabaseLeases.InvalidLease();
        context.Access.Require(AclResource.Database, AclAccess.Read, role);
        return id;
    }

    /// <summary>The path as a prefix of lease IDs, once the token is checked. It ends at a whole segment.</summary>
    private static string Prefix(ApiContext context)
    {
        var prefix = context.Parameter.Length == 0 ? "" : context.Parameter.TrimEnd('/') + "/";
        if (prefix.Split('/') is ["database", "creds", { Length: > 0 } role, ..])
            context.Access.Require(AclResource.Database, AclAccess.Write, role);
        else
            context.Access.RequireBelow(AclResource.Database, AclAccess.Write, "");
        return prefix;
    }

    private long SecondsLeft(Lease lease) =>
        lease.Revoked ? 0 : Math.Max(0, (long)Math.Round((lease.Expires - time.GetUtcNow()).TotalSeconds));

    private Task LeaseAsync(ApiContext context, string id, Lease lease, JsonObject? data)
    {
        var envelope = VaultApi.Envelope(data);
        (envelope["lease_id"], envelope["renewable"], envelope["lease_duration"]) = (id, true, SecondsLeft(lease));
        return context.EnvelopeAsync(envelope);
    }

    private async Task IssueAsync(ApiContext context)
    {
        var (id, lease, password) = await leases.IssueAsync(context.Parameter, context.Aborted);
        context.AuditResource($"database-user:{lease.Username}");
        await LeaseAsync(context, id, lease, new JsonObject { ["username"] = lease.Username, ["password"] = password });
    }

    private async Task RenewAsync(ApiContext context)
    {
        var request = await VaultRequest.ReadAsync(context, "lease_id", "increment");
        var (id, increment) = (LeaseId(context, request), request.Duration("increment"));
        var lease = await leases.RenewAsync(id, increment > TimeSpan.Zero ? increment : null, context.Aborted);
        await LeaseAsync(context, id, lease, null);
    }

    private async Task LookupAsync(ApiContext context)
    {
        var id = LeaseId(context, await VaultRequest.ReadAsync(context, "lease_id"));
        var view = await queries.ViewAsync(context);
        var lease = DatabaseStore.Leases.Read(view, id) ?? throw DatabaseLeases.InvalidLease();
        await context.DataAsync(new JsonObject
        {
            ["id"] = id,
            ["issue_time"] = lease.Issued.UtcDateTime,
            ["expire_time"] = lease.Expires.UtcDateTime,
            ["renewable"] = !lease.HasEnded(time.GetUtcNow()),
            ["ttl"] = SecondsLeft(lease),
            ["username"] = lease.Username,
        });
    }

    private async Task ListAsync(ApiContext context)
    {
        var prefix = Prefix(context);
        var view = await queries.ViewAsync(context);
        await context.KeysAsync(DatabaseStore.Leases.Ids(view, prefix, "/").Select(id => id[prefix.Length..]));
    }

    private async Task RevokeAsync(ApiContext context)
    {
        var request = await VaultRequest.ReadAsync(context, "lease_id", "sync");
        await RevokeAsync(context, [LeaseId(context, request)], request.Flag("sync") != false);
    }

    private async Task RevokePrefixAsync(ApiContext context, bool force)
    {
        var prefix = Prefix(context);
        var sync = (await VaultRequest.ReadAsync(context, "sync")).Flag("sync") != false;
        var view = await queries.ViewAsync(context);
        var ids = DatabaseStore.Leases.Ids(view, prefix.TrimEnd('/'), where: id => $"{id}/".StartsWith(prefix, StringComparison.Ordinal));
        await RevokeAsync(context, [.. ids], sync || force, force);
    }

    /// <param name="sync">Drops the users before responding, instead of leaving that to the leader.</param>
    /// <param name="force">Removes the leases even if their users cannot be dropped.</param>
    private async Task RevokeAsync(ApiContext context, List<string> ids, bool sync, bool force = false)
    {
        foreach (var id in ids)
            await leases.RevokeAsync(id, onlyIfEnded: false, context.Aborted);
        if (!sync)
        {
            await context.EmptyAsync(StatusCodes.Status202Accepted);
            return;
        }

        var view = await queries.ViewAsync(context);
        foreach (var group in ids.GroupBy(id => DatabaseStore.Leases.Read(view, id)?.Role.Connection).Where(g => g.Key is not null))
        {
            try
            {
                await using var session = await leases.OpenAsync(group.Key!, context.Aborted);
                foreach (var id in group)
                    await leases.DropAsync(session, id, context.Aborted);
            }
            catch (ApiException e) when (!force)
            {
                throw e.WithText($"The revocation is recorded and will be retried. {e.Message}");
            }
            catch (ApiException)
            {
                foreach (var id in group)
                    await leases.ForgetAsync(id, context.Aborted);
            }
        }

        await context.NoContentAsync();
    }
}
