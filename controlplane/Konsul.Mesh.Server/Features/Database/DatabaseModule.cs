using Konsul.Mesh.Server.Composition;
using Konsul.Mesh.Server.Features.Keys;
using Konsul.Mesh.Server.Features.Secrets;

namespace Konsul.Mesh.Server.Features.Database;

/// <summary>Database credentials and their leases.</summary>
internal sealed class DatabaseModule(ServerContext server, IDataCipher cipher)
{
    private readonly DatabaseStore _store = new(cipher);
    private readonly DatabaseSessions _sessions = new();

    public DatabaseProbe Probe => field ??= new(_store, _sessions, server.Time);

    private DatabaseLeases Leases => field ??= new(server.State, _store, _sessions, server.Time, server.Logger<DatabaseLeases>());

    public void Map(SecretGuard guard) => server.Map(
        new DatabaseEndpoints(server.State, _store, _sessions, server.Queries, guard),
        new LeaseEndpoints(Leases, server.Queries, guard, server.Time));

    public void Start() => server.Own(new LeaseExpiry(server.State, Leases, server.Time, server.Logger<LeaseExpiry>())).Start();
}
