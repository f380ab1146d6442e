using Konsul.Mesh.Api.Authorization;
using Konsul.Mesh.Api.Errors;
using Konsul.Mesh.Api.Http;
using Konsul.Mesh.Api.Http.Blocking;
using Konsul.Mesh.Api.Json;
using Konsul.Mesh.Api.Replication;
using Konsul.Mesh.Model.Acl;
using Konsul.Mesh.State.Acl;
using Konsul.Mesh.State.Commands;
using Konsul.Mesh.State.Events;

namespace Konsul.Mesh.Server.Features.Acl;

/// <summary>Helpers shared by the <c>/v1/acl</c> routes.</summary>
internal sealed class AclApi(ReplicatedState state, BlockingQueries queries, IAclResolver acl)
{
    /// <summary>In bytes: the largest policy rules, plus room for the other fields.</summary>
    private const int MaxBody = 512 * 1024;

    private const string ReservedIds = "00000000-0000-0000-0000-0000000000";

    public static RouteRule Reads { get; } = RouteRule.Read(AclResource.Acl);

    public static RouteRule Writes { get; } = RouteRule.Write(AclResource.Acl);

    public static ApiRoute Route(string pattern, string? missing = null) => new(pattern, missing) { MaxBody = MaxBody };

    /// <summary>A route for data that is written in the primary datacenter and replicated.</summary>
    public static ApiRoute Shared(string pattern, string? missing = null) => new(pattern, missing) { MaxBody = MaxBody, IsShared = true };

    /// <exception cref="ApiException">401: ACLs are off.</exception>
    public void RequireEnabled()
    {
        if (!acl.Enabled)
            throw ApiException.AclDisabled();
    }

    /// <exception cref="ApiException">401: ACLs are off. 403: the token does not allow it.</exception>
    public void Require(ApiContext context, AclAccess access)
    {
        RequireEnabled();
        context.Access.Require(AclResource.Acl, access);
    }

    /// <summary>Reads the ACL state, as a blocking query if requested.</summary>
    public async Task<AclView> ReadAsync(ApiContext context)
    {
        Require(context, AclAccess.Read);
        return await queries.ReadAsync(context, [Topic.Acl], static view => new BlockingResult<AclView>(view.Acl.Index, view.Acl));
    }

    /// <summary>A linearizable read of the ACL state before a write.</summary>
    public async Task<AclView> ReadConsistentAsync(ApiContext context)
    {
        await state.BarrierAsync(context.Aborted);
        return state.View.Acl;
    }

    /// <returns>The ACL state after the write.</returns>
    public async Task<AclView> WriteAsync(ApiContext context, Command command)
    {
        await state.ProposeAsync(command, context.Aborted);
        return state.View.Acl;
    }

    public async Task DeleteAsync(ApiContext context, AclKind kind, string what, Func<AclView, string, AclRecord?> find)
    {
        Require(context, AclAccess.Write);
        if (find(await ReadConsistentAsync(context), context.Parameter) is null)
            throw ApiException.NotFound($"Cannot find {what} to delete");
        await WriteAsync(context, new DeleteAcl { Kind = kind, Id = context.Parameter });
        await context.BoolAsync(true);
    }

    public static ApiException RecordNotFound(string what) =>
        ApiException.NotFound($"Requested {what} does not exist: {AclCaller.NotFound}");

    /// <summary>The ID in the path, which the body may repeat; empty when creating.</summary>
    public static string IdOf(ApiContext context, string written, string what) => written.Length == 0 || written == context.Parameter
        ? context.Parameter
        : throw ApiException.BadRequest(context.Route.IsPrefix ? $"{what} ID in URL and payload do not match" : $"Cannot specify the ID when creating a new {what.ToLowerInvariant()}");

    /// <summary>The client's UUID, or a new cryptographically random one.</summary>
    public static string IdOrNew(string chosen, string what)
    {
        if (chosen.Length == 0)
            return SecretIds.New();
        if (!Guid.TryParseExact(chosen, "D", out _))
            throw ApiException.BadRequest($"Invalid Token: {what} is not a valid UUID");
        return !chosen.StartsWith(ReservedIds, StringComparison.Ordinal)
            ? chosen
            : throw ApiException.BadRequest($"Invalid Token: UUIDs with the prefix \"{ReservedIds}\" are reserved");
    }

    /// <summary>Names of policies, roles and auth methods: letters, digits, <c>-</c>, <c>_</c>, and <c>/</c> inside.</summary>
    public static string CheckName(string name, string what) =>
        name.Length == 0 ? throw ApiException.BadRequest($"Invalid {what}: no Name is set")
        : name.Length <= 128 && name.All(c => char.IsAsciiLetterOrDigit(c) || c is '-' or '_' or '/') ? name
        : throw ApiException.BadRequest($"Invalid {what}: invalid Name \"{JsonValues.Shown(name)}\". Only alphanumeric characters, a single '/', '-' and '_' are allowed");
}
