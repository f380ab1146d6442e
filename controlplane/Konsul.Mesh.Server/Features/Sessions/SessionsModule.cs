using Konsul.Mesh.Api.Http;
using Konsul.Mesh.Server.Composition;

namespace Konsul.Mesh.Server.Features.Sessions;

/// <summary>Sessions, and the leader's timers for everything that expires.</summary>
internal sealed class SessionsModule(ServerContext server)
{
    public DeadlineService Deadlines { get; } = new(server.State, server.Time, server.Logger<DeadlineService>());

    public SessionRenewal Renewal => field ??= new(server.State, Deadlines, server.Time);

    public void Map(ApiSettings api) => server.Map(new SessionEndpoints(server.State, server.Queries, Renewal, api));

    public void Start() => server.Own(Deadlines).Start();
}
