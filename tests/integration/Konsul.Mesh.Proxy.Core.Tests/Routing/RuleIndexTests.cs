using Konsul.Mesh.Model.Chains;
using Konsul.Mesh.Model.ConfigEntries.Parts;
using Konsul.Mesh.Model.Routing;
using Konsul.Mesh.Model.Snapshots;
using Konsul.Mesh.Proxy.Core.Routing;

namespace Konsul.Mesh.Proxy.Core.Tests.Routing;

public sealed class RuleIndexTests
{
    private static readonly string[] Segments = ["/", "/", "/a", "/A", "/k", "/K", "/ab", "b", "/%41"];
    private static readonly string[] PatternParts = [.. Segments, "?", "+", ".*", "(/.*)?", "[aé]", "|/b", "(?i)", "^", "[0-9]*"];

    /// <summary>The last two are the Kelvin sign, which RE2 takes for a k, and a letter that a class may have beside ASCII.</summary>
    private static readonly string[] PathParts = [.. Segments, "1", "/\u212A", "é"];

    [Fact]
    public void Find_RandomRules_TakesTheFirstThatMatches()
    {
        var random = new Random(104);
        for (var round = 0; round < 300; round++)
        {
            RuleModel[] rules = [.. Enumerable.Range(0, 12).Select(_ => RuleFor(DrawMatch(random)))];
            var index = new RuleIndex(rules);
            for (var i = 0; i < 50; i++)
            {
                var request = new ChainHttpRequest("GET", $"/{Draw(random, PathParts)[1..]}", []) { IsNormalized = true };
                Assert.Same(Array.Find(rules, rule => rule.Matcher.Matches(request)), index.Find(request, areHeadersFinal: true));
            }
        }
    }

    [Theory]
    [InlineData("/api/v3/carts/[0-9]+/items(/.*)?", "/api/v3/carts/")]
    [InlineData("(?i)/apis/core/v1/key.read.*", "/APIS/CORE/V1/")]
    [InlineData(@"^/api/v1/object/[\w]{32}/action$", "/api/v1/object/")]
    [InlineData(@"/[a-z0-9_.-]{3,40}(\/)?", "/")]
    public void IndexKey_OfAPattern_IsItsLiteralSegments(string pattern, string key) =>
        Assert.Equal(key, new RouteMatcher(new ServiceRouteHttpMatch { PathRegex = pattern }).IndexKey);

    private static string Draw(Random random, string[] parts) => string.Concat(random.GetItems(parts, random.Next(1, 5)));

    private static RuleModel RuleFor(ServiceRouteHttpMatch match) => new(new PathRule(new RouteRule { Match = match }), []);

    private static ServiceRouteHttpMatch DrawMatch(Random random)
    {
        var match = new ServiceRouteHttpMatch { CaseInsensitive = random.Next(3) == 0 };
        var literal = $"/{Draw(random, Segments)[1..]}";
        var pattern = random.GetItems(Segments, 1)[0] + Draw(random, PatternParts);
        return random.Next(3) switch
        {
            0 when Model.Text.SafeRegex.Check(pattern) is null => match with { PathRegex = pattern },
            1 => match with { PathExact = literal },
            _ => match with { PathPrefix = literal },
        };
    }
}
