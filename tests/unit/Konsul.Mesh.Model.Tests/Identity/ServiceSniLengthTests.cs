using System.Globalization;
using Konsul.Mesh.Model.Identity;

namespace Konsul.Mesh.Model.Tests.Identity;

public sealed class ServiceSniLengthTests
{
    private const string Domain = "11111111-2222-3333-4444-555555555555.konsul";

    private static readonly string[] Awkward =
    [
        "a_b.C", "a..b", new('a', 63), new('a', 64), new('a', 128), new string('a', 127) + "b",
        $"{new string('a', 63)}.{new string('b', 63)}",
    ];

    [Fact]
    public void For_AnyValidNames_GivesDistinctHostNamesThatGatewaysMatchBySuffix()
    {
        var seen = new HashSet<string>(StringComparer.Ordinal);
        foreach (var (service, datacenter) in Awkward.SelectMany(_ => Awkward, (s, d) => (s, d)))
        {
            var whole = ServiceSni.For(service, "default", datacenter, Domain);
            Assert.EndsWith($".{ServiceSni.For(datacenter, TrustDomain.Parse(Domain))}", whole, StringComparison.Ordinal);
            foreach (var name in Awkward.Select(subset => ServiceSni.For(service, "default", datacenter, Domain, subset)).Append(whole))
            {
                Assert.Equal(name, new IdnMapping().GetAscii(name));
                Assert.EndsWith(whole, name, StringComparison.Ordinal);
                Assert.True(seen.Add(name), name);
            }
        }
    }

    [Fact]
    public void For_LabelOf63Characters_IsUnchanged() => Assert.Equal(
        $"v1.{Awkward[2]}.default.dc1.internal.{Domain}", ServiceSni.For(Awkward[2], "default", "dc1", Domain, "V1"));
}
