using Konsul.Mesh.Api.Features.Catalog;
using Konsul.Mesh.Api.Http;
using Konsul.Mesh.Api.Http.Blocking;
using Konsul.Mesh.Server.Composition;

namespace Konsul.Mesh.Server.Features.Catalog;

/// <summary>The catalog and the views of it.</summary>
internal static class CatalogModule
{
    public static void Map(ServerContext server, ApiSettings api)
    {
        var (state, queries, responses) = (server.State, server.Queries, new ResponseCache(server.Settings.InFlightLimits.SharedResponses));
        server.Map(
            new CatalogEndpoints(state, queries, responses, api),
            new HealthEndpoints(queries, responses, state.NodeName),
            new GatewayEndpoints(queries),
            new UiEndpoints(queries, api),
            new ManualAddressEndpoints(state, queries),
            new UsageEndpoints(queries, api));
    }
}
