using System.Globalization;
using Konsul.Mesh.Model.Catalog;
using Konsul.Mesh.TestKit;
using Konsul.Mesh.TestKit.Apps;
using Konsul.Mesh.Transport.Buffers;

namespace Konsul.Mesh.Proxy.Core.Tests.Gateways;

/// <summary>A gateway with a memory limit of 48 MiB is told to cache 256 MiB, and gets more files than its limit holds.</summary>
public sealed class CacheMemoryTests
{
    private const int MiB = 1024 * 1024;
    private const int Files = 250;
    private const string Api = "api.default.dc1";
    private const string Size = "konsul_proxy_response_cache_size_bytes";
    private static readonly byte[] File = new byte[60_000];

    [Fact]
    public async Task Cache_UnderAMemoryLimit_IsSmallerAndGivesWay()
    {
        using var certs = new CertFactory();
        var budget = new BufferBudget().Using(20, ofMebibytes: 48);
        await using var app = await FakeApp.StartAsync(async context =>
        {
            (context.Response.Headers.CacheControl, context.Response.ContentLength) = ("max-age=600", File.Length);
            await context.Response.Body.WriteAsync(File);
        });
        await using var api = await Sidecar.ForAppAsync(certs, "api", app.Port);
        var options = Sidecar.LongTimeouts with { ResponseCacheBytes = 256 * MiB, Buffers = budget };
        await using var gateway = await Sidecar.StartAsync(certs, "edge", options);
        await gateway.AddUpstreamAsync("api", ServiceProtocol.Http, ("a", api.InboundPort));
        await gateway.MustApplyAsync(s => s with { Clusters = s.Clusters.SetItem(Api, s.Clusters[Api] with { AllowsAllRequests = true }) });
        using var client = Sidecar.Client(await gateway.AddIngressAsync(usesTls: false));

        for (var i = 0; i < Files; i++)
        {
            await client.GetByteArrayAsync($"/{i}");
        }

        Assert.InRange(CachedBytes(), 4 * MiB, 8 * MiB);
        Assert.EndsWith("leaves the cache 8 MiB.", Assert.Single(gateway.Engine.FindSettingErrors()).Reason, StringComparison.Ordinal);

        budget.Using(33, ofMebibytes: 48);
        await Eventually.TrueAsync(() => CachedBytes() < 4.1 * MiB, () => CachedBytes());

        double CachedBytes() => double.Parse(gateway.MetricLines(Size).Single().Split(' ')[^1], CultureInfo.InvariantCulture);
    }
}
