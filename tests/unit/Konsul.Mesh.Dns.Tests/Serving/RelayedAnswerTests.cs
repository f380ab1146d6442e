using Konsul.Mesh.Dns.Answers;

namespace Konsul.Mesh.Dns.Tests.Serving;

/// <summary>A response that another server has written is shortened to the client's buffer, as a local one would be.</summary>
public sealed class RelayedAnswerTests
{
    private const int Instances = 60;

    [Theory]
    [InlineData(Message.Srv, null, 512)]
    [InlineData(Message.Srv, 512, 512)]
    [InlineData(Message.Srv, 1232, 1232)]
    [InlineData(Message.A, null, 512)]
    public async Task AnswerOfAnotherDatacenter_HasAsManyInstancesAsThere(int type, int? buffer, int size)
    {
        const string Name = "web.service.dc2.consul";
        var there = WithInstances("dc2");
        var here = new DnsFixture(sources: new OtherDatacenter(there));

        var relayed = await here.ResolveAsync(Name, type, buffer);

        Assert.InRange(relayed.Length, 1, size);
        Assert.False(relayed.Truncated);
        Assert.Equal(there.Query(Name, type, udpSize: buffer).Answers.Count, relayed.Answers.Count);
        AssertEveryTargetHasAnAddress(relayed);
    }

    [Fact]
    public async Task AnswerOfAnotherDatacenter_SetsTcIfTheOptionSaysSo()
    {
        var here = new DnsFixture(options => options with { EnableTruncate = true }, new OtherDatacenter(WithInstances("dc2")));

        var relayed = await here.ResolveAsync("web.service.dc2.consul", Message.Srv);

        Assert.Equal((true, 3), (relayed.Truncated, relayed.Answers.Count));
    }

    [Fact]
    public async Task AnswerThatAnAgentKeptForALargerBuffer_FitsASmallerOne()
    {
        const string Name = "web.service.consul";
        var kept = WithInstances("dc1").Handle(Message.Query(Name, Message.Srv, udpSize: 4096));
        var agent = new DnsFixture(sources: new Agent(kept));

        var relayed = await agent.ResolveAsync(Name, Message.Srv, udpSize: 1232);

        Assert.InRange(kept.Length, 1233, 4096);
        Assert.InRange(relayed.Length, 1000, 1232);
        AssertEveryTargetHasAnAddress(relayed);
    }

    [Fact]
    public async Task AnswerThatAnAgentKeptForAnEdnsClient_HasNoOptRecordForAnother()
    {
        const string Name = "node-10.node.consul";
        var agent = new DnsFixture(sources: new Agent(WithInstances("dc1").Handle(Message.Query(Name, Message.A, udpSize: 4096))));

        var relayed = await agent.ResolveAsync(Name, Message.A);

        Assert.Equal(["10.0.0.10"], relayed.Sorted);
        Assert.Null(relayed.Edns);
    }

    private static void AssertEveryTargetHasAnAddress(Message message) => Assert.All(
        message.Answers.Where(record => record.Type == Message.Srv),
        srv => Assert.Contains(message.Additional, address => address.Type == Message.A && address.Name == srv.Data.Split(' ')[3]));

    private static DnsFixture WithInstances(string datacenter)
    {
        var dns = new DnsFixture(options => options with { Datacenter = datacenter });
        for (var i = 10; i < 10 + Instances; i++)
        {
            dns.Node($"node-{i}", $"10.0.0.{i}");
            dns.Service("web", $"node-{i}");
        }

        return dns;
    }

    private sealed class OtherDatacenter(DnsFixture there) : CatalogSources
    {
        public override bool IsDatacenter(string name) => name == "dc2";

        public override Task<byte[]?> QueryDatacenterAsync(string datacenter, ReadOnlyMemory<byte> query, CancellationToken cancellation) =>
            Task.FromResult<byte[]?>(there.Handle(query.ToArray(), udp: false));
    }

    private sealed class Agent(byte[] kept) : CatalogSources, IDnsForwarder
    {
        public override IDnsForwarder Forwarder => this;

        public Task<byte[]?> ForwardAsync(byte[] query, bool udp, Func<byte[]?> local) => Task.FromResult<byte[]?>(kept);
    }
}
