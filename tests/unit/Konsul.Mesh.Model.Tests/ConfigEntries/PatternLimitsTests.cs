using System.Text;
using System.Text.Json;
using Konsul.Mesh.Model.ConfigEntries;
using Konsul.Mesh.Model.Filtering;
using Konsul.Mesh.Model.Text;

namespace Konsul.Mesh.Model.Tests.ConfigEntries;

public sealed class PatternLimitsTests
{
    private static readonly string Distinct = string.Concat(Enumerable.Range(0x4e00, 1000).Select(c => (char)c));

    [Theory]
    [InlineData("service-router", """ "Routes":[{"Match":{"HTTP":{"PathRegex":"@"}}}] """, "Routes[0].Match.HTTP.PathRegex")]
    [InlineData("service-router", """ "Routes":[{"Match":{"HTTP":{"Header":[{"Name":"h","Regex":"@"}]}}}] """, "Header[0].Regex")]
    [InlineData("service-router", """ "Routes":[{"Match":{"HTTP":{"QueryParam":[{"Name":"q","Regex":"@"}]}}}] """, "QueryParam[0].Regex")]
    [InlineData(
        "service-intentions",
        """ "Sources":[{"Name":"w","Permissions":[{"Action":"deny","HTTP":{"PathRegex":"@"}}]}] """, "Sources[0]")]
    [InlineData("rate-limit", """ "Limits":[{"Name":"l","Limit":1,"Window":"1s","Match":{"PathRegex":"@"}}] """, "Limits[0].Match")]
    [InlineData(
        "service-defaults",
        """ "RateLimits":{"InstanceLevel":{"RequestsPerSecond":1,"Routes":[{"PathRegex":"@","RequestsPerSecond":1}]}} """, "Routes[0]")]
    [InlineData("service-resolver", """ "Subsets":{"v1":{"Filter":"Service.ID matches `@`"}} """, "subset \"v1\"")]
    public void CostlyPattern_IsRefusedWhenNewButReadWhenStored(string kind, string members, string place)
    {
        var json = Entry(kind, members.Replace("@", Distinct, StringComparison.Ordinal));

        var refusal = Assert.Throws<ConfigEntryException>(() => ConfigEntryReader.ReadNew(json)).Message;

        Assert.Contains(place, refusal, StringComparison.Ordinal);
        Assert.Contains("more than 128 distinct characters", refusal, StringComparison.Ordinal);
        Assert.Equal(kind, ConfigEntryReader.Read(json).Kind);
        Assert.Throws<UnauthorizedAccessException>(() => ConfigEntryReader.ReadNew(json, _ => throw new UnauthorizedAccessException()));
    }

    [Theory]
    [InlineData("^/api/v[0-9]+/users/[^/]+$", 1170)]
    [InlineData(@"(?i)[a-\uFFFF]", 64)]
    [InlineData("a{999}", 100)]
    public void Budget_CountsAllPatternsOfARequest(string pattern, int accepted)
    {
        var budget = new RegexBudget();
        for (var i = 0; i < accepted; i++)
        {
            budget.Compile(pattern);
        }

        Assert.Throws<FormatException>(() => Enumerable.Range(0, accepted).Select(_ => budget.Compile(pattern)).ToList());
    }

    [Fact]
    public void Filter_LongChain_IsRefusedWhenNewAndEvaluatedWithoutRecursionWhenStored()
    {
        var text = string.Concat(Enumerable.Repeat("A==x or ", 60_000)) + "A==y";
        using var item = JsonDocument.Parse("""{"A":"y"}""");

        Assert.True(FilterParser.Parse(text)(item.RootElement));
        Assert.Throws<FormatException>(() => FilterParser.Parse(text, budget: new RegexBudget()));
    }

    private static byte[] Entry(string kind, string members) =>
        Encoding.UTF8.GetBytes($$"""{"Kind":"{{kind}}","Name":"api",{{members}}}""");
}
