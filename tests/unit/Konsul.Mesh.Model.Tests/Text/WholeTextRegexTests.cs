using Konsul.Mesh.Model.Text;
using Konsul.Mesh.Model.Text.Patterns;

namespace Konsul.Mesh.Model.Tests.Text;

public sealed class WholeTextRegexTests
{
    private static readonly string[] Tokens =
    [
        "a", "a", "b", "A", "1", " ", ";", ".", ".*", ".*", ".*", "|", "(", ")", "(?i)", "(?m)", "*", "+", "?", "{2}", "{0,70}", "^", "$",
        @"\Z", @"\b", @"\B", @"\w", @"\W", @"\d", "[ab]", "[^a]", "[a-c-[b]]", "[ab ]*",
    ];

    /// <summary>The NFA is the oracle, because other tests compare it with RE2 and with .NET.</summary>
    [Fact]
    public void IsMatch_LongTexts_AgreesWithTheNfa()
    {
        var random = new Random(104);
        var matched = 0;
        for (var round = 0; round < 3000; round++)
        {
            var pattern = string.Concat(random.GetItems(Tokens, random.Next(1, 7)));
            if (SafeRegex.Check(pattern) is not null)
            {
                continue;
            }

            var ignoreCase = random.Next(4) == 0;
            var regex = SafeRegex.CompileWhole(pattern, ignoreCase);
            var oracle = NfaRegex.Of(pattern, ignoreCase, isWhole: true);
            for (var i = 0; i < 10; i++)
            {
                var letters = random.GetItems<char>("aabAB1 ;\n", random.Next(1, 5));
                var text = string.Concat(random.GetItems(letters, random.Next(60, 80)));
                var expected = oracle.IsMatch(text);
                Assert.True(expected == regex.IsMatch(text), $"/{pattern}/ (ignore case: {ignoreCase}) on \"{text}\"");
                matched += expected ? 1 : 0;
            }
        }

        Assert.InRange(matched, 500, int.MaxValue);
    }

    /// <summary>The DFA of this pattern has two million states, so these texts soon use up its part of the cache.</summary>
    [Fact]
    public void IsMatch_TextsThatKeepFindingNewStates_AreDecidedCorrectly()
    {
        var regex = SafeRegex.CompileWhole(".*a.{20}");
        var random = new Random(104);

        for (var i = 0; i < 40; i++)
        {
            var text = string.Concat(random.GetItems<char>("ab", 1000));
            Assert.Equal(text[^21] == 'a', regex.IsMatch(text));
        }
    }

    /// <summary>States that are built and dropped for every request are garbage that outruns the collector.</summary>
    [Theory]
    [InlineData(".*[0-9][0-9a-f]{31};.*")]
    [InlineData(".*a.{20}z")]
    public void IsMatch_TextsThatKeepFindingNewStates_StopAllocating(string pattern)
    {
        var regex = SafeRegex.CompileWhole(pattern);
        var random = new Random(104);
        var cookies = Enumerable.Range(0, 100).Select(_ => random.GetHexString(4096, lowercase: true)).ToList();
        var before = GC.GetAllocatedBytesForCurrentThread();

        Assert.DoesNotContain(cookies, regex.IsMatch);

        Assert.InRange(GC.GetAllocatedBytesForCurrentThread() - before, 0, 16 << 20);
    }

    [Theory]
    [InlineData("/api/v3/carts/[0-9]+/items(/.*)?", "/api/v3/carts/")]
    [InlineData(@"(?i)^/Shop/a\.b", "/SHOP/A.B")]
    [InlineData("/files/?", "/files")]
    [InlineData("/ab+/c", "/ab")]
    [InlineData("/(?:v1/)users", "/v1/users")]
    [InlineData("/a/|/b/", "")]
    [InlineData("/a(/b|/c)", "/a")]
    public void LiteralStart_IsWhatEveryMatchBeginsWith(string pattern, string start) =>
        Assert.Equal(start, SafeRegex.CompileWhole(pattern).LiteralStart);

    [Theory]
    [InlineData("/api/v3/carts{0}/[0-9]+/items(/.*)?", "/api/v3/carts{0}/7/items")]
    [InlineData(@"/api/v3/[a-z-[x]]arts{0}/\d+\Z", "/api/v3/carts{0}/7")]
    public void CompileWhole_AHundredOrdinaryPatterns_AllocateLittle(string pattern, string path)
    {
        var before = GC.GetAllocatedBytesForCurrentThread();

        for (var i = 0; i < 100; i++)
        {
            var regex = SafeRegex.CompileWhole(pattern.Replace("{0}", $"{i}", StringComparison.Ordinal));
            Assert.True(regex.IsMatch(path.Replace("{0}", $"{i}", StringComparison.Ordinal)));
        }

        Assert.InRange(GC.GetAllocatedBytesForCurrentThread() - before, 0, 30 << 20);
    }
}
