using System.Diagnostics.CodeAnalysis;
using Konsul.Mesh.Api.Errors;
using Konsul.Mesh.Api.Features.Catalog;
using Konsul.Mesh.Api.Http;
using Konsul.Mesh.Api.Http.Blocking;
using Konsul.Mesh.Api.InFlight;
using Konsul.Mesh.Proxy.NodeAgent.Cache;
using Konsul.Mesh.Proxy.NodeAgent.Servers;
using Konsul.Mesh.State.Commands;

namespace Konsul.Mesh.Proxy.NodeAgent.Local;

/// <summary>While servers are unreachable, replaces this node's instances in a cached service lookup with their present state.</summary>
[SuppressMessage("Design", "CA1001", Justification = "The semaphore has no wait handle.")]
internal sealed class OfflineDiscovery(LocalCatalog local, LocalApi api, TokenCache tokens) : IOfflineSource
{
    private readonly SemaphoreSlim _building = new(1);

    public Task Changed => local.Changed.Next;

    public async Task<BufferedResponse?> ReadAsync(ClientRequest request, BufferedResponse? cached)
    {
        var isLookup = request.Path.Split('/') is ["", "v1", "health" or "catalog", "service" or "connect", _, ..]
            or ["", "v1", "catalog", "services"];
        if (!isLookup || ApiContext.PeerNameIn(request.Query).Length > 0
            || !request.IsForDatacenter(tokens.Cluster?.Datacenter) || cached is { Status: not 200 })
            return null;
        var index = IOfflineSource.IndexBase + local.Store.View.Index;
        var handler = api.Handler(api.StateOf(local.Store, ReadOnly), scope =>
        [
            new HealthEndpoints(scope.Queries, new ResponseCache(InFlightLimits.OfProcess.SharedResponses), local.NodeName),
            new CatalogEndpoints(scope.State, scope.Queries, new ResponseCache(InFlightLimits.OfProcess.SharedResponses), scope.Settings),
        ]);

        // A token that has to wait for the servers must not hold up the lookups of others.
        if (!await CanResolveAsync(request.Token))
            return null;

        // A list of a thousand devices takes several megabytes while it is built.
        await _building.WaitAsync();
        try
        {
            var own = await BufferedResponse.FromAsync(handler, "GET", request.Target, request.Token, []);
            if (own.Status != 200)
                return null;
            var merged = request.Path == "/v1/catalog/services"
                ? OfflineLookup.MergeServiceNames(own.Body, cached?.Body)
                : await OfflineLookup.MergeInstancesAsync(local.NodeName, own.Body, cached?.Body);
            return merged is null ? null : own with { Body = merged, Index = index };
        }
        finally
        {
            _building.Release();
        }
    }

    private static Task<ApplyResult> ReadOnly(State.Commands.Command command) => throw new NotSupportedException();

    private async Task<bool> CanResolveAsync(string? token)
    {
        try
        {
            await tokens.ResolveAsync(token, CancellationToken.None);
            return true;
        }
        catch (ApiException)
        {
            return false;
        }
    }
}
