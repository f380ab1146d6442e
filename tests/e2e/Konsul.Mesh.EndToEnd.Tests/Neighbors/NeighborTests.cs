using System.Globalization;
using Konsul.Mesh.EndToEnd.Tests.Library;
using Konsul.Mesh.TestKit.Neighbors;
using Konsul.Mesh.TestKit.Processes;

namespace Konsul.Mesh.EndToEnd.Tests.Neighbors;

/// <summary>A client can lose only its own calls. SEED selects another order and timing of the neighbors.</summary>
public sealed class NeighborTests
{
    private static readonly int Seed = int.Parse(Environment.GetEnvironmentVariable("SEED") ?? "1", CultureInfo.InvariantCulture);

    public static MatrixTheoryData<NeighborRoute, string> Paths => new(Enum.GetValues<NeighborRoute>(), ["fast", "pipeline"]);

    [Theory]
    [MemberData(nameof(Paths))]
    public async Task Bystanders_WhateverTheirNeighborsDo_LoseNoCall(NeighborRoute route, string lane)
    {
        await using var mesh = await NeighborMesh.StartAsync(route, lane);
        await AssertNoCallIsLostAsync(mesh);
    }

    [Theory]
    [InlineData(NeighborRoute.Sidecars, true, true)]
    [InlineData(NeighborRoute.Sidecars, true, false)]
    [InlineData(NeighborRoute.Sidecars, false, true)]
    [InlineData(NeighborRoute.Ingress, false, true)]
    [InlineData(NeighborRoute.MeshGateways, true, true)]
    [InlineData(NeighborRoute.Terminating, true, false)]
    public async Task Bystanders_WithTheLibrary_LoseNoCall(NeighborRoute route, bool inCaller, bool inApps)
    {
        await using var mesh = await NeighborMesh.StartAsync(route, "fast", new NeighborLibrary(inCaller, inApps));
        await AssertNoCallIsLostAsync(mesh);
    }

    private static async Task AssertNoCallIsLostAsync(NeighborMesh mesh)
    {
        using var limit = new CancellationTokenSource(TimeSpan.FromMinutes(5));
        await using var bystanders = new Bystanders(mesh.Ports);
        await bystanders.NextCallsAsync();

        foreach (var (behavior, runAsync) in new NeighborClients(mesh.Ports, Seed, limit.Token).Behaviors())
        {
            var ownFailure = await Record.ExceptionAsync(runAsync);
            await bystanders.NextCallsAsync();

            var context = $"Seed {Seed}, neighbors that {behavior}";
            Assert.True(bystanders.Failures.Count == 0, $"{context}:\n{string.Join('\n', bystanders.Failures)}");
            Assert.True(ownFailure is null, $"{context} failed themselves: {ownFailure}");
        }
    }

    private sealed record NeighborLibrary(bool IsInCaller, bool IsInApps) : INeighborLibrary
    {
        public Task AddAppAsync(MeshHarness mesh, string service) => mesh.AddLibraryAsync(service, NeighborApp.HandleAsync);

        public async Task<Func<SocketsHttpHandler, HttpMessageHandler>> AddCallerAsync(MeshHarness mesh, IEnumerable<string> upstreams)
        {
            var web = await mesh.AddLibraryAsync("web", NeighborApp.HandleAsync, ("Upstream", string.Join(',', upstreams)));
            return web.CreateHandler;
        }
    }
}
