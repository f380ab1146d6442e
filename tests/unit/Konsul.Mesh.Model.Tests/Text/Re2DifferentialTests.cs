using System.Text;
using Konsul.Mesh.Model.Text;
using Konsul.Mesh.Model.Text.Patterns;
using Konsul.Mesh.TestKit;
using Konsul.Mesh.TestKit.Processes;

namespace Konsul.Mesh.Model.Tests.Text;

/// <summary>Compares patterns with Debian's RE2, on seeded random sequences of tokens.</summary>
public sealed class Re2DifferentialTests
{
    private const int Patterns = 10_000;

    private static readonly string[] Tokens =
    [
        "a", "a", "b", "A", "é", "k", "ſ", "😀", "1", "_", " ", "\n", "#", "-", "]", "{", "}", ",", ":", ".", ".", "|", "|", "(", "(", ")",
        ")", ")", "(?:", "(?P<n>", "(?P<", "(?i)", "(?-i)", "(?i:", "(?s)", "(?s:", "(?m)", "(?U)", "(?x)", "(?)", "(?i-)", "(?=", "*", "+",
        "?", "?", "{2}", "{0,2}", "{1,}", "{0}", "{,2}", "{2,1}", "{01}", "{1001}", "^", "$", @"\A", @"\z", @"\Z", @"\b", @"\B", @"\w",
        @"\W", @"\d", @"\D", @"\s", @"\S", @"\.", @"\-", @"\_", @"\ ", @"\x61", @"\x{e9}", @"\x{1F600}", @"\x6", @"\u0062", @"\141", @"\12",
        @"\0", @"\1", @"\8", @"\n", @"\v", @"\e", @"\Q", @"\E", @"\Q.+\E", @"\pL", @"\p{Lu}", @"\P{Ll}", @"\p{^Nd}", @"\p{Any}", @"\p{Foo}",
        "[", "[", "[^", "[ab]", "[^a]", "[]a]", @"[\]]", "[a-k]", "[k-a]", "[^a-k]", @"[\d-a]", @"[^\W]", @"[\b]", "[:alpha:]",
        "[[:digit:]]", "[[:^upper:]]", "[[:space:][:punct:]]", "[[:word:]]", "[[:foo:]]",
    ];

    private static readonly string[] Letters =
        ["a", "a", "b", "A", "é", "É", "k", "K", "\u212A", "s", "😀", "1", "٣", "_", " ", "\n", "\v", "\u00A0", "-", "]", "{", ".", ":"];

    [Fact]
    public async Task RandomPatterns_AreAcceptedAndMatchedAsByRe2()
    {
        var random = new Random(58);
        var cases = Enumerable.Range(0, Patterns).Select(_ => Draw(random)).ToList();

        var answers = await AskRe2Async(cases);

        var differences = cases.Select((test, i) => Difference(test, answers[i])).OfType<string>();
        Assert.True(differences.Take(20).ToList() is var first && first.Count == 0, string.Join('\n', first));
        Assert.InRange(answers.Count(answer => answer.Contains('2', StringComparison.Ordinal)), Patterns / 20, Patterns);
    }

    [Theory]
    [InlineData("/accounts/[[:digit:]]+", "/accounts/42", true)]
    [InlineData("/(?P<id>x)", "/x", true)]
    [InlineData(@"/\d", "/٣", false)]
    [InlineData("/a$", "/a\n", false)]
    public void CompileWhole_HasRe2sMeaning(string pattern, string text, bool matches) =>
        Assert.Equal(matches, SafeRegex.CompileWhole(pattern).IsMatch(text));

    [Theory]
    [InlineData(@"/\u0041\Z", "/A")]
    [InlineData("(?x) / a", "/a")]
    [InlineData("/[a-c-[b]]", "/c")]
    public void CompileWhole_PatternOfDotNetAlone_KeepsItsMeaning(string pattern, string text)
    {
        Assert.NotNull(SafeRegex.WhyNotRe2(pattern));
        Assert.True(SafeRegex.CompileWhole(pattern).IsMatch(text));
    }

    private static Case Draw(Random random)
    {
        string Sequence(string[] from, int most) => string.Concat(random.GetItems(from, random.Next(most + 1)));
        return new(Sequence(Tokens, 6), random.Next(4) == 0, [.. Enumerable.Range(0, 16).Select(_ => Sequence(Letters, 3))]);
    }

    private static string? Difference(Case test, string answer)
    {
        var refusal = SafeRegex.WhyNotRe2(test.Pattern);
        if (answer == "invalid" || refusal is not null)
        {
            // A .NET class subtraction such as [a-c-[b]] is refused on purpose, so that stored ones keep their meaning.
            var isExpected = answer == "invalid" ? refusal is not null : test.Pattern.Contains("-[", StringComparison.Ordinal);
            return isExpected ? null : $"/{test.Pattern}/: RE2 says {answer}, and we say {refusal ?? "valid"}";
        }

        var part = new NfaRegex(test.Pattern, PatternSyntax.Re2, test.IgnoreCase);
        var whole = SafeRegex.CompileWhole(test.Pattern, test.IgnoreCase);
        foreach (var (text, digit) in test.Texts.Zip(answer))
        {
            // RE2 searches bytes, so it finds \B within a character. Go's regexp does not.
            var comparesParts = Ascii.IsValid(text) || !test.Pattern.Contains(@"\B", StringComparison.Ordinal);
            if (whole.IsMatch(text) != (digit == '2') || (comparesParts && part.IsMatch(text) != (digit != '0')))
                return $"/{test.Pattern}/ (ignore case: {test.IgnoreCase}) on \"{text}\": RE2 says {digit}";
        }

        return null;
    }

    private static async Task<string[]> AskRe2Async(List<Case> cases)
    {
        Assert.SkipWhen(Programs.Find("g++") is null || !File.Exists("/usr/include/re2/re2.h"), "g++ or libre2-dev is not installed");
        using var folder = new TemporaryFolder();
        var source = Path.Combine(Programs.Root, "tests/unit/Konsul.Mesh.Model.Tests/Text/re2-oracle.cc");
        await RunAsync("g++", "-Wall", "-Wextra", "-Werror", "-o", folder.File("oracle"), source, "-lre2", "-pthread");
        await File.WriteAllLinesAsync(folder.File("in"), cases.Select(Line));
        await RunAsync(folder.File("oracle"), folder.File("in"), folder.File("out"));
        return await File.ReadAllLinesAsync(folder.File("out"));

        static string Line(Case test) => $"{(test.IgnoreCase ? 'i' : '-')} "
            + string.Join(' ', test.Texts.Prepend(test.Pattern).Select(text => $"x{Convert.ToHexString(Encoding.UTF8.GetBytes(text))}"));
    }

    private static async Task RunAsync(string program, params string[] arguments)
    {
        await using var process = ProgramProcess.Start(program, program, arguments);
        Assert.True(await process.WaitForExitAsync() == 0, process.Output);
    }

    private sealed record Case(string Pattern, bool IgnoreCase, string[] Texts);
}
