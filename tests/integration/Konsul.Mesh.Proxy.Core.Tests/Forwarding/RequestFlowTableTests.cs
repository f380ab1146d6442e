using Konsul.Mesh.Proxy.Core.Forwarding.Pipeline;
using Konsul.Mesh.Transport.Buffers;

namespace Konsul.Mesh.Proxy.Core.Tests.Forwarding;

public sealed class RequestFlowTableTests
{
    private const string Inventor = "inventor";
    private const string Bystander = "bystander";
    private const int Flood = 5000;

    private readonly RequestFlowTable _table = new();

    [Fact]
    public void Use_KeysThatDifferInAnyPart_AreDifferentFlows()
    {
        var flow = FlowOf("web", "api", "GET /a");

        Assert.Same(flow, FlowOf("web", "api", "GET /a"));
        Assert.NotSame(flow, FlowOf("shop", "api", "GET /a"));
        Assert.NotSame(flow, FlowOf("web", "db", "GET /a"));
        Assert.NotSame(flow, FlowOf("web", "api", "GET /b"));

        RequestFlow FlowOf(string caller, string destination, string route) => _table.Use(new(caller, destination, route), caller)!.Flow;
    }

    [Fact]
    public void Use_KnownFlow_AllocatesNothing()
    {
        Call(Bystander, "GET /a");
        Call(Bystander, "GET /a");
        var before = GC.GetAllocatedBytesForCurrentThread();

        Call(Bystander, "GET /a");

        Assert.Equal(before, GC.GetAllocatedBytesForCurrentThread());
    }

    [Fact]
    public void Use_ManyClientsThatInventRoutes_KeepsTheTableBounded()
    {
        for (var i = 0; i < Flood; i++)
        {
            Call($"client {i / 3}", $"GET /{i}");
            Assert.InRange(_table.Count, 1, RequestFlowTable.IdleFlowsKept + RequestFlowTable.PruneEvery);
        }
    }

    [Fact]
    public void Use_InventedRoutes_DisplaceOnlyTheOldestIdleFlowsOfTheirClient()
    {
        var routes = Enumerable.Range(0, RequestFlowTable.IdleFlowsKept / 2).Select(i => $"GET /real/{i}").ToList();
        var others = routes.ConvertAll(route => Call(Bystander, route));
        var oldest = Call(Inventor, "GET /oldest");
        var frequent = Call(Inventor, "GET /frequent");
        var inUse = Begin(Inventor, "GET /in-use")!.Flow;

        for (var i = 0; i < Flood; i++)
        {
            Call(Inventor, $"GET /{i}");
            Assert.Same(frequent, Call(Inventor, "GET /frequent"));
        }

        Assert.Equal(others, routes.ConvertAll(route => Call(Bystander, route)));
        Assert.Same(inUse, Call(Inventor, "GET /in-use"));
        Assert.NotSame(oldest, Call(Inventor, "GET /oldest"));
    }

    [Fact]
    public void Use_InventedRoutes_DoNotDisplaceAFlowThatAnotherClientUsesToo()
    {
        var shared = Call(Inventor, "GET /shared");
        Call(Bystander, "GET /shared");

        for (var i = 0; i < Flood; i++)
        {
            Call(Inventor, $"GET /{i}");
        }

        Assert.Same(shared, Call(Bystander, "GET /shared"));
    }

    [Fact]
    public void Use_ClientWithTooManyFlowsInUse_AloneGetsNoNewOneUntilTheyEnd()
    {
        var known = Call(Bystander, "GET /known");

        var inUse = Enumerable.Range(0, Flood).Select(i => Begin(Inventor, $"GET /{i}")).OfType<RequestFlowTable.Entry>().ToList();

        Assert.Equal(RequestFlowTable.MaxFlowsPerClient, inUse.Count);
        Assert.Same(known, Call(Bystander, "GET /known"));
        Assert.NotNull(Call(Bystander, "GET /new"));

        inUse.ForEach(entry => entry.Release());
        Assert.Contains(Enumerable.Range(0, RequestFlowTable.PruneEvery), _ => Call(Inventor, "GET /later") is not null);
    }

    [Fact]
    public void Use_WhileOtherThreadsPrune_GivesOverlappingRequestsOneFlow() => Parallel.For(0, 4, _ =>
    {
        for (var i = 0; i < Flood; i++)
        {
            var route = $"GET /{i % (2 * RequestFlowTable.IdleFlowsKept)}";
            var first = Begin(Inventor, route)!;
            Assert.Same(first.Flow, Call(Inventor, route));
            first.Release();
        }
    });

    private RequestFlowTable.Entry? Begin(string client, string route) => _table.Use(new RequestFlowKey(null, "api", route), client);

    /// <returns>The flow of a request that has ended.</returns>
    private RequestFlow? Call(string client, string route)
    {
        var entry = Begin(client, route);
        entry?.Release();
        return entry?.Flow;
    }
}
