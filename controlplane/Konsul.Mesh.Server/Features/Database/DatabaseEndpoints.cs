using System.Text.Json.Nodes;
using Konsul.Mesh.Api.Errors;
using Konsul.Mesh.Api.Http;
using Konsul.Mesh.Api.Http.Blocking;
using Konsul.Mesh.Api.Replication;
using Konsul.Mesh.Model.Acl;
using Konsul.Mesh.Net;
using Konsul.Mesh.Server.Features.Secrets;
using Konsul.Mesh.Server.Features.Vault;
using Konsul.Mesh.Server.Replication;
using Konsul.Mesh.State;

namespace Konsul.Mesh.Server.Features.Database;

/// <summary>
/// Database connections and roles, at the paths of Vault's database secrets engine. Defining a role sets its privileges in the database, so
/// these routes require write access to all roles.
/// </summary>
internal sealed class DatabaseEndpoints(
    ReplicatedState state, DatabaseStore store, DatabaseSessions sessions, BlockingQueries queries, SecretGuard guard) : IEndpoints
{
    private const string PostgresPlugin = "postgresql-database-plugin";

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

        // A change with warnings has sent them.
        if (!context.Http.Response.HasStarted)
            await context.NoContentAsync();
    });

    private static JsonObject? ShowRole(StateView view, string name)
    {
        if (DatabaseStore.Roles.Read(view, name) is not { } role)
            return null;

        var shown = new JsonObject { ["db_name"] = role.Connection };
        if (role.Statements is { } statements)
        {
            shown[RoleStatements.CreationField] = VaultApi.Strings(statements.Creation);
            shown[RoleStatements.RevocationField] = VaultApi.Strings(statements.Revocation);
        }
        else
        {
            shown["member_of"] = VaultApi.Strings(role.MemberOf);
        }

        shown["default_ttl"] = (long)role.DefaultTtl.TotalSeconds;
        shown["max_ttl"] = (long)role.MaxTtl.TotalSeconds;
        return shown;
    }

    private static DatabaseConnection ReadConnection(VaultRequest request, DatabaseConnection? old)
    {
        // The vault CLI sends a password file as the editor saved it.
        var password = request.Text("password")?.TrimStart('\uFEFF').TrimEnd('\r', '\n');
        var plugin = request.Text("plugin_name") ?? old?.MySql?.Plugin ?? PostgresPlugin;
        if (MySqlSettings.Plugins.Contains(plugin))
            return MySqlSettings.ReadConnection(request, plugin, password, old);
        if (plugin != PostgresPlugin)
            throw ApiException.BadRequest($"plugin_name must be {PostgresPlugin} or {MySqlSettings.Plugins[0]}");

        request.Refuse($"needs plugin_name={MySqlSettings.Plugins[0]}", [.. MySqlSettings.Fields.Except([CaCertificates.Field])]);
        var postgres = DatabaseConnection.ParsePostgres(request.Required("connection_url"), request.Text("username"), password);
        return request.Text(CaCertificates.Field) is { Length: > 0 } roots
            ? postgres.VerifyingByDefault(replaced: null).WithPostgresRoots(roots)
            : postgres.VerifyingByDefault(old);
    }

    private static Task WarnAsync(ApiContext context, string? warning)
    {
        if (warning is null)
            return Task.CompletedTask;

        var envelope = VaultApi.Envelope(data: null);
        envelope["warnings"] = VaultApi.Strings([warning]);
        return context.EnvelopeAsync(envelope);
    }

    private static JsonObject ShowPostgres(DatabaseConnection connection)
    {
        var details = new JsonObject { ["connection_url"] = connection.Url, ["username"] = connection.Username };
        if (connection.PostgresRoots is { } roots)
            details[CaCertificates.Field] = roots;
        return new JsonObject { ["plugin_name"] = PostgresPlugin, ["connection_details"] = details };
    }

    /// <summary>Whether a role or a lease needs the connection to stay with its present kind of database.</summary>
    private static bool WouldStrandUsers(StateView view, string name, DatabaseConnection next)
    {
        var roles = DatabaseStore.Roles.Ids(view).Select(id => DatabaseStore.Roles.Read(view, id)!);
        var leased = DatabaseStore.Leases.Ids(view).Select(id => DatabaseStore.Leases.Read(view, id)!.Role);
        return roles.Concat(leased).Any(role => role.Connection == name && !role.Suits(next));
    }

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
            (guard.Route(path + "/") with { MaxBody = PemText.MaxBundleBytes })
                .Get(rule, read).On("LIST", rule, read).Write(rule, Change(write)).Delete(rule, Change(delete)),
        ];
    }

    private JsonObject? ShowConnection(StateView view, string name) => store.Connection(view, name) switch
    {
        null => null,
        { MySql: { } settings } connection => settings.Show(connection),
        var connection => ShowPostgres(connection),
    };

    private async Task WriteConnectionAsync(ApiContext context, string name)
    {
        var request = await VaultRequest.ReadAsync(
            context, ["connection_url", "username", "password", "plugin_name", "verify_connection", .. MySqlSettings.Fields]);

        // Every write has the URL and the credentials: a stored password must not be sent elsewhere by someone who does not know it.
        await state.BarrierAsync(context.Aborted);
        var before = state.View;
        var connection = ReadConnection(request, store.Connection(before, name));
        var warning = request.Flag("verify_connection") == false ? null : await VerifyAsync(connection, context.Aborted);
        var encrypted = await store.EncryptAsync(name, connection, context.Aborted);
        await state.UpdateAsync(
            view =>
            {
                if (WouldStrandUsers(view, name, connection))
                    throw new ApiException(409, "Roles or leases use this connection with another plugin; delete and revoke them first");

                // A connection to MySQL keeps the stored settings that the request lacks, and would undo a write that came in between.
                var index = DatabaseStore.Connections.IndexOf(view, name);
                if (connection.MySql is not null && index != DatabaseStore.Connections.IndexOf(before, name))
                    throw new ApiException(409, "Another request has changed this connection meanwhile; repeat this one");
                return [DatabaseStore.Connections.Write(encrypted, name, index)];
            },
            context.Aborted);
        await WarnAsync(context, warning);
    }

    /// <returns>A warning, or null.</returns>
    private async Task<string?> VerifyAsync(DatabaseConnection connection, CancellationToken cancellation)
    {
        await using var session = await sessions.OpenAsync(connection, cancellation);
        return await session.FindMissingPrivilegeAsync() is { } privilege
            ? throw ApiException.BadRequest($"The database user lacks {privilege}")
            : await session.FindWarningAsync();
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
        var request = await VaultRequest.ReadAsync(context, RoleRequest.Fields);
        string? warning = null;
        await state.UpdateAsync(
            view =>
            {
                var (old, index) = DatabaseStore.Roles.ReadWithIndex(view, name);
                var role = RoleRequest.Read(request, old, connection => store.Connection(view, connection));
                warning = role.Statements?.FindWarning();
                return [DatabaseStore.Roles.Write(role, name, index)];
            },
            context.Aborted);
        await WarnAsync(context, warning);
    }

    private Task DeleteRoleAsync(ApiContext context, string name) => state.ProposeAsync(DatabaseStore.Roles.Delete(name), context.Aborted);
}
