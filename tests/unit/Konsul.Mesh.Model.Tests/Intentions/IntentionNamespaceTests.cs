using Konsul.Mesh.Model.Identity;
using Konsul.Mesh.Model.Intentions;

namespace Konsul.Mesh.Model.Tests.Intentions;

public sealed class IntentionNamespaceTests
{
    [Fact]
    public void Precedence_FollowsConsulsTable()
    {
        string[] sides = ["prod/api", "prod/*", "*/*"];

        var precedences = sides.SelectMany(_ => sides, (destination, source) =>
            new Intention { SourceName = source, DestinationName = destination, Action = IntentionAction.Allow }.Precedence);

        Assert.Equal([9, 8, 7, 6, 5, 4, 3, 2, 1], precedences);
    }

    [Theory]
    [InlineData("web", "prod/web", false)]
    [InlineData("prod/web", "web", false)]
    [InlineData("*", "prod/web", false)]
    [InlineData("*", "web", true)]
    [InlineData("prod/*", "prod/web", true)]
    [InlineData("prod/*", "production/web", false)]
    [InlineData("prod/*", "prod", false)]
    [InlineData("prod/*", "*/*", false)]
    [InlineData("*/*", "web", true)]
    [InlineData("*/*", "prod/*", true)]
    public void Covers_StaysWithinTheNamespace(string pattern, string service, bool expected)
    {
        Assert.Equal(expected, Intention.Covers(pattern, service));
        Assert.Equal(expected, Intention.PatternsOf(service).Contains(pattern));
    }

    [Fact]
    public void Sni_OfAnyNamespace_IsADistinctHostName()
    {
        string[] services = ["a.b", "b.default/a", "prod/a", "Prod/a", $"{new string('n', 128)}/{new string('s', 128)}"];

        var names = services.Select(s => ServiceSni.ForService(s, "dc1", "td")).ToList();

        Assert.Equal("a.prod.dc1.internal.td", names[2]);
        Assert.Distinct(names);
        Assert.All(names, name => Assert.True(Names.IsHostName(name)));
    }
}
