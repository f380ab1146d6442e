using System.Security.Cryptography;
using Konsul.Mesh.Api.Errors;
using Konsul.Mesh.Api.Replication;
using Konsul.Mesh.Server.Features.Secrets;
using Microsoft.Extensions.Logging;

namespace Konsul.Mesh.Server.Features.Database;

/// <summary>
/// Issues, renews and revokes database credentials, on any server. Each step is in the log before it reaches the database, so the leader's
/// <see cref="LeaseExpiry"/> finishes whatever a crash or an outage interrupts.
/// </summary>
internal sealed class DatabaseLeases(
    ReplicatedState state, DatabaseStore store, DatabaseSessions sessions, TimeProvider time, ILogger<DatabaseLeases> log)
{
    /// <summary>A lease ID is this, the role, a slash and a random part.</summary>
    public const string IdPrefix = "database/creds/";

    private const string Alphanumeric = "abcdefghijklmnopqrstuvwxyz0123456789ABCDEFGHIJKLMNOPQRSTUVWXYZ";

    public static ApiException InvalidLease() => ApiException.BadRequest("invalid lease: it is unknown, expired or revoked");

    public static string RoleOf(string id) => id[IdPrefix.Length..id.LastIndexOf('/')];

    public async Task<(string Id, Lease Lease, string Password)> IssueAsync(string name, CancellationToken cancellation)
    {
        await state.BarrierAsync(cancellation);
        if (DatabaseStore.Roles.ReadWithIndex(state.View, name) is not ({ } role, var index))
            throw ApiException.BadRequest($"unknown role: {name}");

        var connection = ConnectionNamed(role.Connection);
        if (!role.Suits(connection))
            throw ApiException.BadRequest($"The role {name} was defined for another kind of database than {role.Connection}");
        if (connection.MySql?.Allows(name) == false)
            throw ApiException.BadRequest($"The role {name} is not among the allowed_roles of the connection {role.Connection}");

        // Connecting first keeps an outage from filling the state with leases.
        await using var session = await sessions.OpenAsync(connection, cancellation);
        var (now, id) = (time.GetUtcNow(), $"{IdPrefix}{name}/{RandomNumberGenerator.GetString(Alphanumeric, 24)}");
        var username = connection.MySql is null ? Usernames.ForPostgres(name) : Usernames.ForMySql(name);
        var lease = new Lease(username, role, now, now + role.DefaultTtl);

        // Rewriting the role unchanged proves that it, and so its connection, still exists.
        await state.UpdateAsync(
            view => DatabaseStore.Roles.IndexOf(view, name) == index
                ? [DatabaseStore.Roles.Write(role, name, index), DatabaseStore.Leases.Write(lease, id, 0)]
                : throw new ApiException(503, $"The role {name} changed during the request; retry"),
            cancellation);

        // The prefix satisfies password policies that require every character class.
        var password = "Aa1-" + RandomNumberGenerator.GetString(Alphanumeric, 28);
        try
        {
            await session.CreateAsync(lease, password);
            await state.BarrierAsync(cancellation);
            if (DatabaseStore.Leases.Read(state.View, id) is { Revoked: false })
                return (id, lease, password);
            throw new ApiException(503, "The lease ended before the database had created the user");
        }
        catch (Exception e) when (e is ApiException or OperationCanceledException)
        {
            // Written even if the lease is gone by now: it may have been swept before the user existed.
            await state.ProposeAsync(DatabaseStore.Leases.Write(lease with { Revoked = true }, id), CancellationToken.None);
            throw;
        }
    }

    /// <summary>Sets the time left, within the role's maximum. It shortens the lease if that is what the increment asks for.</summary>
    public async Task<Lease> RenewAsync(string id, TimeSpan? increment, CancellationToken cancellation)
    {
        Lease? renewed = null;
        await state.UpdateAsync(
            async view =>
            {
                var now = time.GetUtcNow();
                if (DatabaseStore.Leases.ReadWithIndex(view, id) is not ({ } lease, var index) || lease.HasEnded(now))
                    throw InvalidLease();
                var (wanted, latest) = (now + (increment ?? lease.Role.DefaultTtl), lease.Issued + lease.Role.MaxTtl);
                renewed = lease with { Expires = wanted < latest ? wanted : latest };

                // The database comes first here: if the log write is lost, the lease still ends at its recorded time.
                await ExtendInDatabaseAsync(renewed, cancellation);
                return [DatabaseStore.Leases.Write(renewed, id, index)];
            },
            cancellation);
        return renewed!;
    }

    /// <summary>Ends the lease in the log. From then on it cannot be renewed, and the leader drops its user.</summary>
    /// <param name="onlyIfEnded">Leaves a lease alone that was renewed in the meantime.</param>
    public Task RevokeAsync(string id, bool onlyIfEnded, CancellationToken cancellation) => state.UpdateAsync(
        view => DatabaseStore.Leases.ReadWithIndex(view, id) is ({ Revoked: false } lease, var index)
            && (!onlyIfEnded || lease.HasEnded(time.GetUtcNow()))
                ? [DatabaseStore.Leases.Write(lease with { Revoked = true }, id, index)]
                : [],
        cancellation);

    /// <summary>Drops the user of a revoked lease and then removes the lease.</summary>
    public async Task DropAsync(IDatabaseSession session, string id, CancellationToken cancellation)
    {
        if (DatabaseStore.Leases.ReadWithIndex(state.View, id) is not ({ Revoked: true } lease, var index))
            return;
        if (await session.DropAsync(lease) is { } problem)
        {
            log.LogWarning(
                "Revoked the database user {User} on {Connection}, but {Problem}", lease.Username, lease.Role.Connection, problem);
        }

        await state.ProposeAsync(DatabaseStore.Leases.Delete(id, index), cancellation);
    }

    /// <summary>Removes a lease without dropping its user.</summary>
    public Task ForgetAsync(string id, CancellationToken cancellation) => state.ProposeAsync(DatabaseStore.Leases.Delete(id), cancellation);

    public Task<IDatabaseSession> OpenAsync(string connection, CancellationToken cancellation) =>
        sessions.OpenAsync(ConnectionNamed(connection), cancellation);

    private DatabaseConnection ConnectionNamed(string name) =>
        store.Connection(state.View, name) ?? throw ApiException.Failed($"unknown database connection: {name}");

    /// <summary>A MySQL user has no expiry time, so its renewal does not need the database.</summary>
    private async Task ExtendInDatabaseAsync(Lease lease, CancellationToken cancellation)
    {
        if (ConnectionNamed(lease.Role.Connection) is not { MySql: null } postgres)
            return;

        await using var session = await PostgresSession.OpenAsync(postgres, cancellation);
        if (!await session.TryExtendAsync(lease))
            throw InvalidLease();
    }
}
