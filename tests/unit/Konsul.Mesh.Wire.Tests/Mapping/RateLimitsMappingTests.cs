using Google.Protobuf;
using Konsul.Mesh.Model.ConfigEntries;
using Konsul.Mesh.Model.ConfigEntries.Parts;
using Konsul.Mesh.Model.Snapshots;
using Konsul.Mesh.Wire.Mapping;

namespace Konsul.Mesh.Wire.Tests.Mapping;

public sealed class RateLimitsMappingTests
{
    [Fact]
    public void ClientPrefix_ReachesANewProxy_AndLeavesAnOldOneTheAddress()
    {
        var wire = RateLimitsMapping.ToWire("api", new RateLimitPolicy { Instances = 1, Limits = [Rule("route", "client-ip/56")] });

        Assert.Null(RateLimitsMapping.TryRead("api", wire.ToByteString(), out var read));
        Assert.Equal<string>(["route", "client-ip/56"], read!.Limits[0].Key);
        Assert.Contains("[\"route\",\"client-ip\"]", wire.Entry);
    }

    [Theory]
    [InlineData("IPv6 prefix from 40 to 127", "client-ip/24")]
    [InlineData("IPv6 prefix from 40 to 127", "client-ip/064")]
    [InlineData("IPv6 prefix from 40 to 127", "client-ip/")]
    [InlineData("duplicate", "client-ip", "client-ip/64")]
    public void ClientPrefix_ThatMakesNoSense_IsRefused(string reason, params string[] key) =>
        Assert.Contains(reason, Assert.Throws<ConfigEntryException>(() => Read(key)).Message);

    private static RateLimitRule Rule(params string[] key) =>
        new() { Name = "each", Limit = 1, Window = TimeSpan.FromSeconds(1), Key = [.. key] };

    private static ConfigEntry Read(params string[] key) =>
        ConfigEntryReader.Read(ConfigEntryWriter.ToBytes(new RateLimit { Name = "api", Limits = [Rule(key)] }));
}
