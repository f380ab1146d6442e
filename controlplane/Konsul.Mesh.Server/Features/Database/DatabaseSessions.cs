using System.Collections.Concurrent;
using Konsul.Mesh.Api.Errors;

namespace Konsul.Mesh.Server.Features.Database;

/// <summary>Opens sessions. None is pooled, so each one resolves the host again and follows a failover.</summary>
internal sealed class DatabaseSessions
{
    /// <summary>The connections that this server may still open to each MySQL database.</summary>
    private readonly ConcurrentDictionary<(string Url, int Limit), SemaphoreSlim> _slots = new();

    public async Task<IDatabaseSession> OpenAsync(DatabaseConnection database, CancellationToken cancellation)
    {
        try
        {
            return await ConnectAsync(database, cancellation);
        }
        catch (ApiException e) when (ConcernsTls(e) && database.FindTrust() == DatabaseTrust.Verified)
        {
            var modeOption = database.MySql is null ? "sslmode" : "tls";
            throw new ApiException(
                e.Status, $"{e.Message.TrimEnd('.')}. Pass the database's CA in tls_ca, or choose another {modeOption}= in connection_url");
        }
    }

    /// <summary>Neither library gives these failures a type or a code. A miss costs only the advice.</summary>
    private static bool ConcernsTls(ApiException e) =>
        e.Message.Contains("SSL", StringComparison.Ordinal) || e.Message.Contains("certificate", StringComparison.Ordinal);

    private async Task<IDatabaseSession> ConnectAsync(DatabaseConnection database, CancellationToken cancellation)
    {
        if (database.MySql is not { } settings)
            return await PostgresSession.OpenAsync(database, cancellation);

        var slots = _slots.GetOrAdd((database.Url, settings.MaxOpenConnections), key => new SemaphoreSlim(key.Limit));
        return await MySqlSession.OpenAsync(database, settings, slots, cancellation);
    }
}
