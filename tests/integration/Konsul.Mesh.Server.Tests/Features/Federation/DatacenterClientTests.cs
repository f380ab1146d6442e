using Konsul.Mesh.Api.Errors;
using Konsul.Mesh.Server.Features.Federation;
using Konsul.Mesh.Server.Tests.Functional;
using Konsul.Mesh.TestKit;
using Konsul.Mesh.TestKit.Network;

namespace Konsul.Mesh.Server.Tests.Features.Federation;

public sealed class DatacenterClientTests(TwoDatacenters datacenters) : IClassFixture<TwoDatacenters>
{
    private static readonly TimeSpan Wait = TimeSpan.FromMinutes(5);

    private readonly ManualTimeProvider _time = new();

    [Fact]
    public async Task Poll_ThatIsOverdueOnALiveConnection_Fails()
    {
        using var client = ClientOf($"127.0.0.1:{datacenters.Primary.Server.GrpcPort}");
        var poll = client.PollAsync("dc1", await BlockingTargetAsync(client), Wait, CancellationToken.None);

        _time.Advance(Wait + TimeSpan.FromMinutes(1));

        var failure = await Assert.ThrowsAsync<ApiException>(() => poll.WaitAsync(Eventually.DefaultTimeout));
        Assert.Contains("no response", failure.Message, StringComparison.Ordinal);
    }

    /// <summary>A connection that has outlived a lifetime gets no pings, and such a call would wait for its deadline.</summary>
    [Fact]
    public async Task Poll_WhosePeerFallsSilent_FailsByAPing()
    {
        using var relay = new FaultyRelay(datacenters.Primary.Server.GrpcPort);
        using var client = ClientOf(relay.Address);
        var poll = client.PollAsync("dc1", await BlockingTargetAsync(client), Wait, CancellationToken.None);

        relay.Freeze();

        await Assert.ThrowsAsync<ApiException>(() => poll.WaitAsync(Eventually.DefaultTimeout));
        using var handler = DatacenterClient.NewHandler(new());
        Assert.Equal(Timeout.InfiniteTimeSpan, handler.PooledConnectionLifetime);
    }

    private static async Task<string> BlockingTargetAsync(DatacenterClient client)
    {
        using var current = await client.PollAsync("dc1", $"{PrimaryReplicator.Path}?index=0", Wait, CancellationToken.None);
        return $"{PrimaryReplicator.Path}?index={DatacenterClient.IndexOf(current.EnsureSuccessStatusCode())}";
    }

    private DatacenterClient ClientOf(string primary)
    {
        var directory = new DatacenterDirectory("dc2", _time);
        directory.RecordAnnouncement("dc1", [primary], fromItself: true);
        return new DatacenterClient(directory, datacenters.Secondary.Server.Certificate, _time);
    }
}
