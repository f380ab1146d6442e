using System.Text.RegularExpressions;
using Konsul.Mesh.Model.Text;
using Konsul.Mesh.Model.Text.Patterns;

namespace Konsul.Mesh.Model.Tests.Text;

public sealed class NfaRegexTests
{
    private static readonly string[] Tokens =
    [
        "a", "b", "A", "é", "k", "1", " ", "\n", "#", "-", "]", "{", "}", ",", ".", "|", "|", "(", "(", ")", ")", ")", "(?:", "(?<n>",
        "(?'m'", "(?i)", "(?-i)", "(?s:", "(?m)", "(?x)", "(?n)", "(?#c)", "*", "+", "?", "?", "{2}", "{0,2}", "{1,}", "{0}", "{,2}",
        "^", "$", @"\A", @"\z", @"\Z", @"\b", @"\B", @"\w", @"\D", @"\s", @"\.", @"\ ", @"\x61", @"\u0062", @"\141", @"\12", @"\cJ",
        @"\p{Lu}", @"\<", "[", "[^", "[ab]", "[^a]", "[]a]", @"[\]]", "[a-k-[b]]", "[[:alpha:]]", @"[\c]]",
    ];

    /// <summary>The oracle is .NET's backtracking engine, on random token sequences that it accepts.</summary>
    [Fact]
    public void IsMatch_RandomPatterns_AgreesWithDotNet()
    {
        var random = new Random(1);
        string Draw<T>(T[] from, int most) => string.Concat(random.GetItems(from, random.Next(most + 1)));
        for (var compared = 0; compared < 4000;)
        {
            var (pattern, ignoreCase) = (Draw(Tokens, 7), random.Next(4) == 0);
            if (Oracle(pattern, ignoreCase) is not { } oracle)
            {
                continue;
            }

            compared++;
            var regex = new NfaRegex(pattern, PatternSyntax.DotNet, ignoreCase);
            for (var i = 0; i < 12; i++)
            {
                var text = Draw("aaabbAéÉk\u212A1 \n#-]{.<".ToCharArray(), 5);
                Assert.True(oracle.IsMatch(text) == regex.IsMatch(text), $"/{pattern}/ (ignore case: {ignoreCase}) on \"{text}\"");
            }
        }
    }

    [Theory]
    [InlineData(@"^geo-db-(.*?)-([^\-]+?)$", "geo-db-customer-eu-master")]
    [InlineData("(a|ab)(c|bcd)(d*)", "xabcd")]
    [InlineData("(?<last>[a-z])+(x)?(-[0-9]{1,2}?)", "abc-12")]
    [InlineData("((a)|(b))+", "ab")]
    [InlineData("(?n)(a)(?<1>b)", "ab")]
    [InlineData("(a)b", "ac")]
    public void Groups_AgreeWithDotNet(string pattern, string text) => Assert.Equal(
        Regex.Match(text, pattern) is { Success: true } match ? match.Groups.Values.Select(g => g.Value) : [],
        new NfaRegex(pattern, PatternSyntax.DotNet, captures: true).Groups(text));

    [Theory]
    [InlineData(@"(a)\1", "backtracking")]
    [InlineData(@"(?<n>a)\k<n>", "backtracking")]
    [InlineData(@"(?'n'a)\<n>", "backtracking")]
    [InlineData(@"\Ga", "backtracking")]
    [InlineData("(?<!a)b", "backtracking")]
    [InlineData("(?>a)", "backtracking")]
    [InlineData("(?(a)b|c)", "backtracking")]
    [InlineData("(?<a>x)(?<b-a>y)", "backtracking")]
    [InlineData("((a{99}){99}){99}", "too large")]
    [InlineData("(((){999}){999}){999}", "too large")]
    [InlineData("[a", "not a valid")]
    public void New_UnsupportedPattern_IsRefused(string pattern, string reason) =>
        Assert.Contains(reason, Assert.Throws<FormatException>(() => NfaRegex.Of(pattern)).Message, StringComparison.Ordinal);

    [Fact]
    public void New_DeepGroups_AreRefusedBeforeTheStackOverflows() =>
        Assert.Throws<FormatException>(() => NfaRegex.Of(new string('(', 50_000) + new string(')', 50_000)));

    [Fact]
    public void IsMatch_TakesAtMostTwoStepsPerStateAndCharacter_AndStopsAtTheLimit()
    {
        var (regex, text) = (NfaRegex.Of("(a+)+(.{0,9}a){0,9}c"), new string('a', 500));
        var (enough, few) = (2L * regex.States * (text.Length + 1), 1000L);

        Assert.False(regex.IsMatch(text, ref enough));
        Assert.Throws<RegexMatchTimeoutException>(() => regex.IsMatch(text, ref few));
    }

    [Fact]
    public void CompileWhole_PatternsThatExhaustDotNetsEngine_MatchInLittleMemory()
    {
        var distinct = string.Concat(Enumerable.Range(0x4e00, 1000).Select(c => (char)c));
        var before = GC.GetAllocatedBytesForCurrentThread();

        Assert.True(SafeRegex.CompileWhole(distinct).IsMatch(distinct));
        var text = string.Concat(new Random(1).GetItems(['a', 'b'], 256)) + "c";
        Assert.True(SafeRegex.CompileWhole(".*((.{0,9}a){0,9}b){0,9}c").IsMatch(text));

        Assert.InRange(GC.GetAllocatedBytesForCurrentThread() - before, 0, 16 << 20);
    }

    private static Regex? Oracle(string pattern, bool ignoreCase)
    {
        try
        {
            return new Regex(pattern, RegexOptions.CultureInvariant | (ignoreCase ? RegexOptions.IgnoreCase : RegexOptions.None));
        }
        catch (RegexParseException)
        {
            return null;
        }
    }
}
