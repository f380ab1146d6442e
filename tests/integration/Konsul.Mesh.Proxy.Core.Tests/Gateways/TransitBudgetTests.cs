using Konsul.Mesh.Proxy.Core.Gateways.Caching;
using Konsul.Mesh.Transport.Buffers;

namespace Konsul.Mesh.Proxy.Core.Tests.Gateways;

public sealed class TransitBudgetTests
{
    private const int MiB = 1 << 20;

    [Fact]
    public void Body_WithManyReaders_CountsOnceUntilTheLastLeaves()
    {
        var budget = new TransitBudget(3 * MiB, new BufferBudget());
        var (popular, arriving) = (new CachedBody(), new CachedBody());
        popular.Append(new byte[2 * MiB]);
        budget.Enter(popular);
        budget.Enter(popular);
        budget.Enter(arriving);

        Assert.True(budget.TryReserve(arriving, MiB));
        budget.Leave(popular);
        Assert.False(budget.TryReserve(arriving, MiB + 1));
        budget.Leave(popular);
        Assert.True(budget.TryReserve(arriving, 3 * MiB));
    }

    [Fact]
    public void TryReserve_NearTheMemoryLimit_AllowsOnlySmallBodies()
    {
        var buffers = new BufferBudget().Using(40);
        var (budget, body) = (new TransitBudget(128 * MiB, buffers), new CachedBody());
        budget.Enter(body);

        Assert.False(budget.TryReserve(body, 4 * MiB));
        Assert.True(budget.TryReserve(body, 64 * 1024));
    }
}
