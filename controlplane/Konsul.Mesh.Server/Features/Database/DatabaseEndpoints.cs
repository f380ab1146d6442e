using System.Text;
using System.Text.Json.Nodes;
using Konsul.Mesh.Api.Errors;
using Konsul.Mesh.Api.Http;
using Konsul.Mesh.Api.Http.Blocking;
using Konsul.Mesh.Api.Replication;
using Konsul.Mesh.Model.Acl;
using Konsul.Mesh.Server.Features.Secrets;
using Konsul.Mesh.Server.Features.Vault;
using Konsul.Mesh.Server.Replication;
using Konsul.Mesh.State;

namespace Konsul.Mesh.Server.Features.Database;

/// <summary>
/// Database connections and roles, at the paths of Vault's database secrets engine. Defining a role sets its privileges in the database, so
/// these routes require write access to all roles.
/// </summary>
internal sealed class DatabaseEndpoints(ReplicatedState state, DatabaseStore store, BlockingQueries queries, SecretGuard guard) : IEndpoints
{
    private const string Plugin = "postgresql-database-plugin";

    /// <summary>PostgreSQL truncates longer names, which could then name another role.</summary>
    private const int MaxIdentifierBytes = 63;

    private static readonly TimeSpan DefaultTtl = TimeSpan.FromHours(1);
    private static readonly TimeSpan DefaultMaxTtl = TimeSpan.FromHours(24);

    public IEnumerable<ApiRoute> Routes =>
    [
        .. Collection("/v1/database/config", DatabaseStore.Connections, ShowConnection, WriteConnectionAsync, DeleteConnectionAsync),
        .. Collection("/v1/database/roles", DatabaseStore.Roles, ShowRole, WriteRoleAsync, DeleteRoleAsync),
    ];

    private static ApiHandler Admin(ApiHandler handler) => context =>
    {
        context.Access.RequireBelow(AclResource.Database, AclAccess.Write, "");
        return handler(context);
    };

    private static ApiHandler Change(Func<ApiContext, string, Task> change) => Admin(async context =>
    {
        if (context.Parameter is not { Length: > 0 and <= 128 } name || !name.All(c => char.IsAsciiLetterOrDigit(c) || c is '-' or '_'))
            throw ApiException.BadRequest("The name must have 1 to 128 letters, digits, hyphens and underscores");
        await change(context, name);
        await context.NoContentAsync();
    });

    private static JsonObject? ShowRole(StateView view, string name) =>
        DatabaseStore.Roles.Read(view, name) is not { } role ? null : new()
        {
            ["db_name"] = role.Connection,
            ["member_of"] = VaultApi.Strings(role.MemberOf),
            ["default_ttl"] = (long)role.DefaultTtl.TotalSeconds,
            ["max_ttl"] = (long)role.MaxTtl.TotalSeconds,
        };

    private ApiRoute[] Collection<T>(
        string path, RecordStore<T> table, Func<StateView, string, JsonObject?> show, Func<ApiContext, string, Task> write,
        Func<ApiContext, string, Task> delete)
        where T : class
    {
        var read = Admin(async context =>
        {
            var view = await queries.ViewAsync(context);
            await (context.Parameter.Length == 0
                ? context.KeysAsync(table.Ids(view))
                : context.DataAsync(show(view, context.Parameter) ?? throw VaultApi.NotFound()));
        });
        var rule = RouteRule.Handler;
        return
        [
            guard.Route(path).Get(rule, read).On("LIST", rule, read),
            guard.Route(path + "/").Get(rule, read).On("LIST", rule, read).Write(rule, Change(write)).Delete(rule, Change(delete)),
        ];
    }

    private JsonObject? ShowConnection(StateView view, string name) => store.Connection(view, name) is not { } connection ? null : new()
    {
        ["plugin_name"] = Plugin,
        ["connection_details"] = new JsonObject { ["connection_url"] = connection.Url, ["username"] = connection.Username },
    };

    private async Task WriteConnectionAsync(ApiContext context, string name)
    {
        var request = await VaultRequest.ReadAsync(context, "connection_url", "username", "password", "plugin_name", "verify_connection");
        if (request.Text("plugin_name") is not (null or Plugin))
            throw ApiException.BadRequest($"The only plugin is {Plugin}");

        // Always written whole: a stored password must not be sent to a new URL by someone who does not know it.
        var connection = DatabaseConnection.Parse(request.Required("connection_url"), request.Text("username"), request.Text("password"));
        if (request.Flag("verify_connection") != false)
        {
            await using var session = await PostgresSession.OpenAsync(connection, context.Aborted);
            if (!await session.CanCreateUsersAsync())
                throw ApiException.BadRequest("The database user lacks the CREATEROLE attribute");
        }

        var encrypted = await store.EncryptAsync(name, connection, context.Aborted);
        await state.ProposeAsync(DatabaseStore.Connections.Write(encrypted, name), context.Aborted);
    }

    private Task DeleteConnectionAsync(ApiContext context, string name) => state.UpdateAsync(
        view =>
        {
            var (roles, leases) = (DatabaseStore.Roles, DatabaseStore.Leases);
            if (roles.Ids(view).FirstOrDefault(role => roles.Read(view, role)!.Connection == name) is { } used)
                throw new ApiException(409, $"The role {used} uses this connection; delete it first");
            return leases.Ids(view).Count(id => leases.Read(view, id)!.Role.Connection == name) is > 0 and var count
                ? throw new ApiException(409, $"This connection is needed to revoke {count} leases; revoke them first")
                : [DatabaseStore.Connections.Delete(name)];
        },
        context.Aborted);

    private async Task WriteRoleAsync(ApiContext context, string name)
    {
        var request = await VaultRequest.ReadAsync(context, "db_name", "member_of", "default_ttl", "max_ttl");
        await state.UpdateAsync(
            view =>
            {
                var (old, index) = DatabaseStore.Roles.ReadWithIndex(view, name);
                var connection = request.Text("db_name") ?? old?.Connection ?? request.Required("db_name");
                if (DatabaseStore.Connections.Read(view, connection) is null)
                    throw ApiException.BadRequest("db_name must name a connection under database/config");
                if ((request.List("member_of") ?? old?.MemberOf) is not [_, ..] groups
                    || groups.Any(group => Encoding.UTF8.GetByteCount(group) is 0 or > MaxIdentifierBytes || group.Contains('\0')))
                {
                    throw ApiException.BadRequest(
                        $"member_of must list PostgreSQL roles, with names of at most {MaxIdentifierBytes} bytes");
                }

                var (ttl, max) = (Positive("default_ttl") ?? old?.DefaultTtl, Positive("max_ttl") ?? old?.MaxTtl);
                max ??= ttl > DefaultMaxTtl ? ttl : DefaultMaxTtl;
                ttl ??= max < DefaultTtl ? max : DefaultTtl;
                return ttl <= max
                    ? [DatabaseStore.Roles.Write(new DatabaseRole(connection, groups, ttl.Value, max.Value), name, index)]
                    : throw ApiException.BadRequest("default_ttl must not exceed max_ttl");
            },
            context.Aborted);

        TimeSpan? Positive(string field) => request.Duration(field) is { Ticks: > 0 } duration ? duration : null;
    }

    private Task DeleteRoleAsync(ApiContext context, string name) => state.ProposeAsync(DatabaseStore.Roles.Delete(name), context.Aborted);
}
