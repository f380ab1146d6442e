using System.Data;
using System.Globalization;
using System.Net.Sockets;
using System.Security.Cryptography;
using Konsul.Mesh.Api.Errors;
using Konsul.Mesh.Net;
using Npgsql;

namespace Konsul.Mesh.Server.Features.Database;

/// <summary>
/// Creates, extends and drops users over one connection. These statements take no parameters, so PostgreSQL's <c>format</c> quotes every
/// name and value from bound parameters. Every failure is an <see cref="ApiException"/>.
/// </summary>
internal sealed class PostgresSession : IDatabaseSession
{
    /// <summary>PostgreSQL's default.</summary>
    private const int ScramIterations = 4096;

    private const int DropAttempts = 4;

    private readonly NpgsqlConnection _connection;
    private readonly CancellationToken _cancellation;

    private PostgresSession(NpgsqlConnection connection, CancellationToken cancellation) =>
        (_connection, _cancellation) = (connection, cancellation);

    public bool IsOpen => _connection.State == ConnectionState.Open;

    public static async Task<PostgresSession> OpenAsync(DatabaseConnection database, CancellationToken cancellation)
    {
        var roots = CaCertificates.Parse(database.PostgresRoots);
        var connection = new NpgsqlConnection(database.ToPostgresConnectionString())
        {
            // Like libpq, it fetches no issuers. Npgsql's callback adds sslrootcert to this policy.
            SslClientAuthenticationOptionsCallback = tls => tls.CertificateChainPolicy = ChainPolicies.Trusting(roots),
        };
        try
        {
            await connection.OpenAsync(cancellation);
            return new PostgresSession(connection, cancellation);
        }
        catch (Exception e) when (e is NpgsqlException or IOException or SocketException or TimeoutException or ArgumentException
            or CryptographicException or UnauthorizedAccessException)
        {
            await connection.DisposeAsync();
            throw new ApiException(503, $"Cannot connect to {database}: {Reason(e)}");
        }
    }

    public ValueTask DisposeAsync() => _connection.DisposeAsync();

    /// <summary>The database's clock, by which it enforces <c>VALID UNTIL</c>.</summary>
    public async Task<DateTimeOffset> GetTimeAsync() => (DateTime)(await QueryAsync("SELECT now()"))!;

    public async Task<string?> FindMissingPrivilegeAsync() =>
        await QueryAsync("SELECT rolsuper OR rolcreaterole FROM pg_roles WHERE rolname = current_user") is true
            ? null
            : "the CREATEROLE attribute";

    /// <summary>CREATEROLE suffices for everything.</summary>
    public Task<string?> FindWarningAsync() => Task.FromResult<string?>(null);

    /// <summary>
    /// The password expires with the lease even if no server is left to drop the user. The managing user becomes a member, which it
    /// needs in order to end the user's sessions and reassign its objects.
    /// </summary>
    public async Task CreateAsync(Lease lease, string password)
    {
        var roles = string.Join(", ", lease.Role.MemberOf.Select(_ => "%I"));
        await ExecuteAsync(
            $"CREATE ROLE %I LOGIN PASSWORD %L VALID UNTIL %L IN ROLE {roles} ROLE CURRENT_USER",
            [lease.Username, ScramVerifier(password), Timestamp(lease.Expires), .. lease.Role.MemberOf]);
    }

    /// <summary>False if the user no longer exists.</summary>
    public Task<bool> TryExtendAsync(Lease lease) =>
        TryExecuteAsync(PostgresErrorCodes.UndefinedObject, "ALTER ROLE %I VALID UNTIL %L", lease.Username, Timestamp(lease.Expires));

    public async Task<string?> DropAsync(Lease lease)
    {
        for (var attempt = 1; ; attempt++)
        {
            try
            {
                return await DropOnceAsync(lease)
                    ? null
                    : "it is disabled instead of dropped, because it owns objects or has privileges of its own";
            }
            catch (ApiException) when (attempt < DropAttempts && IsOpen)
            {
                // The leader and the server that took the request may drop one user at once; the loser's statement fails.
            }
        }
    }

    /// <returns>False if the user is only disabled, because objects in another database depend on it.</returns>
    private async Task<bool> DropOnceAsync(Lease lease)
    {
        var user = lease.Username;
        if (!await ExistsAsync(user))
            return true;

        // A session that holds a lock on its own role would block the ALTER, and a new one may start before it.
        await EndSessionsAsync(user);
        await ExecuteAsync("ALTER ROLE %I NOLOGIN", user);
        await EndSessionsAsync(user);

        // Not to the managing user, whose privileges a SECURITY DEFINER function would gain. Without an heir nothing is dropped.
        var heir = lease.Role.MemberOf[0];
        if (await ExistsAsync(heir)
            && !await TryExecuteAsync(PostgresErrorCodes.InsufficientPrivilege, "REASSIGN OWNED BY %I TO %I", user, heir))
        {
            return false;
        }

        return await TryExecuteAsync(PostgresErrorCodes.DependentObjectsStillExist, "DROP ROLE IF EXISTS %I", user);
    }

    /// <summary>RFC 5803. Sent instead of the password, which would appear in the database's statement log.</summary>
    private static string ScramVerifier(string password)
    {
        var salt = RandomNumberGenerator.GetBytes(16);
        var salted = Rfc2898DeriveBytes.Pbkdf2(password, salt, ScramIterations, HashAlgorithmName.SHA256, SHA256.HashSizeInBytes);
        var storedKey = Convert.ToBase64String(SHA256.HashData(HMACSHA256.HashData(salted, "Client Key"u8)));
        var serverKey = Convert.ToBase64String(HMACSHA256.HashData(salted, "Server Key"u8));
        return $"SCRAM-SHA-256${ScramIterations}:{Convert.ToBase64String(salt)}${storedKey}:{serverKey}";
    }

    private static string Timestamp(DateTimeOffset time) => time.ToString("O", CultureInfo.InvariantCulture);

    private static string Reason(Exception e) => e is PostgresException error ? error.MessageText : e.GetBaseException().Message;

    private async Task<bool> ExistsAsync(string role) =>
        await QueryAsync("SELECT true FROM pg_roles WHERE rolname = $1", role) is true;

    private Task<object?> EndSessionsAsync(string user) =>
        QueryAsync("SELECT count(pg_terminate_backend(pid)) FROM pg_stat_activity WHERE usename = $1", user);

    private Task<bool> ExecuteAsync(string template, params string[] arguments) => TryExecuteAsync(null, template, arguments);

    /// <summary>False if the statement fails with this SQLSTATE.</summary>
    private async Task<bool> TryExecuteAsync(string? expected, string template, params string[] arguments)
    {
        var statement = (string)(await QueryAsync("SELECT format($1, VARIADIC $2)", template, arguments))!;
        try
        {
            await SendAsync(statement, []);
            return true;
        }
        catch (NpgsqlException e)
        {
            return expected is not null && e.SqlState == expected ? false : throw Failed(e);
        }
    }

    private async Task<object?> QueryAsync(string sql, params object[] parameters)
    {
        try
        {
            return await SendAsync(sql, parameters);
        }
        catch (NpgsqlException e)
        {
            throw Failed(e);
        }
    }

    private static ApiException Failed(NpgsqlException e) => new(e.IsTransient ? 503 : 500, $"The database failed: {Reason(e)}");

    private async Task<object?> SendAsync(string sql, object[] parameters)
    {
        // Unlike a command, a batch is never split at semicolons by the client.
        var command = new NpgsqlBatchCommand(sql);
        foreach (var value in parameters)
            command.Parameters.Add(new NpgsqlParameter { Value = value });
        using var batch = new NpgsqlBatch(_connection) { BatchCommands = { command } };
        return await batch.ExecuteScalarAsync(_cancellation);
    }
}
