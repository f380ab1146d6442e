using System.Net;
using Konsul.Mesh.Model.Catalog;
using Konsul.Mesh.Proxy.Core.Configuration;
using Konsul.Mesh.TestKit;
using Konsul.Mesh.TestKit.Apps;
using Konsul.Mesh.Transport.Buffers;

namespace Konsul.Mesh.Proxy.Core.Tests.Management;

/// <summary>Engines in one process share no budget, and leave the process's memory to their host.</summary>
public sealed class SeparateEnginesTests : IDisposable
{
    private readonly CertFactory _certs = new();

    public void Dispose() => _certs.Dispose();

    [Theory]
    [InlineData(ServiceProtocol.Http)]
    [InlineData(ServiceProtocol.Tcp)]
    public async Task Traffic_RentsBlocksOnlyFromTheEnginesThatCarryIt(ServiceProtocol protocol)
    {
        var (ofApi, ofWeb, ofIdle) = (new BufferBudget(), new BufferBudget(), new BufferBudget());
        await using var app = await FakeApp.SayingAsync("api");
        await using var api = await Sidecar.ForAppAsync(_certs, "api", app.Port, protocol, With(ofApi));
        await using var web = await Sidecar.StartAsync(_certs, "web", With(ofWeb));
        await using var idle = await Sidecar.ForAppAsync(_certs, "idle", app.Port, protocol, With(ofIdle));
        var port = await web.AddUpstreamAsync("api", protocol, ("a", api.InboundPort));
        using var client = new HttpClient();

        Assert.Equal("api", await client.GetStringAsync($"http://127.0.0.1:{port}/"));

        Assert.NotEqual(0, BlocksOf(ofApi));
        Assert.NotEqual(0, BlocksOf(ofWeb));
        Assert.Equal(0, BlocksOf(ofIdle));
    }

    [Fact]
    public void DefaultOptions_ShareNoBudget()
    {
        var (one, other) = (new ProxyEngineOptions(), new ProxyEngineOptions());

        Assert.NotSame(one.Buffers, other.Buffers);
        Assert.NotSame(one.Links.Links, other.Links.Links);
        Assert.NotSame(one.Links.Budget, other.Links.Budget);
    }

    [Fact]
    public async Task MemoryLimit_ThatNothingMeasures_IsRefused()
    {
        var options = Sidecar.LongTimeouts with { MaxMemoryBytes = 1 << 30 };

        var refusal = await Assert.ThrowsAsync<ArgumentException>(() => Sidecar.StartAsync(_certs, "web", options));

        Assert.Contains(nameof(ProxyEngineOptions.Collector), refusal.Message, StringComparison.Ordinal);
    }

    private static ProxyEngineOptions With(BufferBudget budget) => Sidecar.LongTimeouts with { Buffers = budget };

    private static int BlocksOf(BufferBudget budget) => budget.Pool.Lent + budget.Pool.Kept;
}
