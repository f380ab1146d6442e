using System.Collections.Concurrent;

namespace Konsul.Mesh.Server.Features.Database;

/// <summary>Opens sessions. None is pooled, so each one resolves the host again and follows a failover.</summary>
internal sealed class DatabaseSessions
{
    /// <summary>The connections that this server may still open to each MySQL database.</summary>
    private readonly ConcurrentDictionary<(string Url, int Limit), SemaphoreSlim> _slots = new();

    public async Task<IDatabaseSession> OpenAsync(DatabaseConnection database, CancellationToken cancellation)
    {
        if (database.MySql is not { } settings)
            return await PostgresSession.OpenAsync(database, cancellation);

        var slots = _slots.GetOrAdd((database.Url, settings.MaxOpenConnections), key => new SemaphoreSlim(key.Limit));
        return await MySqlSession.OpenAsync(database, settings, slots, cancellation);
    }
}
