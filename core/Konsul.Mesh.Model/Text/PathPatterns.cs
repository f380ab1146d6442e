using System.Buffers;
using System.Text.RegularExpressions;
using Konsul.Mesh.Model.Text.Patterns;

namespace Konsul.Mesh.Model.Text;

/// <summary>Rewrites the escapes that a path's pattern spells, so that it matches equivalent spellings as a literal path does.</summary>
/// <remarks>
/// Each escape is replaced with its digits in either case, and perhaps with its character as an alternative: <c>%2F</c> becomes
/// <c>%2[Ff]</c>, and <c>%7E</c> becomes <c>(?:%7[Ee]|~)</c>. The result matches all that the pattern does, and has the same groups.
/// </remarks>
public static partial class PathPatterns
{
    /// <summary>One character in UTF-8. A quantifier behind it applies only to its last digit, so then it is left alone.</summary>
    private const string EscapedCharacter = @"\\?(?<escape>(?i:%[0-7][0-9A-F]|%[C-F][0-9A-F](?:%[89AB][0-9A-F])+))(?![?*+{])";

    // These are skipped as a whole, because a percent sign in them starts no escape.
    private const string QuotedText = @"\\Q.*?(?:\\E|$)";
    private const string QuotedCharacter = @"\\[^%]";
    private const string CharacterClass = @"\[\^?\]?(?:\[:\^?[a-z]+:\]|\\.|[^\]\\])*\]";

    /// <summary>A pattern that spells one of these is about the escape itself: decoded, <c>.*%2F.*</c> would match every path.</summary>
    private static readonly SearchValues<char> Structural = SearchValues.Create(@"/\;%.");

    /// <summary>About the most memory that the patterns derived from this one take together. Zero if it is invalid.</summary>
    public static long EstimateBytes(string pattern)
    {
        try
        {
            return CompileForNormalized(pattern, BytesOf) + CompileForDecoded(pattern, BytesOf);
        }
        catch (FormatException)
        {
            return 0;
        }

        static long BytesOf(string derived) => NfaRegex.Of(derived).Bytes;
    }

    /// <summary>For a normalized path, which has its escapes in either case, and none for an unreserved character.</summary>
    /// <exception cref="FormatException">The pattern is invalid.</exception>
    internal static T CompileForNormalized<T>(string pattern, Func<string, T> compile)
    {
        try
        {
            return compile(Rewrite(pattern, IsUnreserved));
        }
        catch (FormatException) when (pattern.Contains('%'))
        {
            // Rewriting can make a valid pattern too large, and an error must quote what the user wrote.
            return compile(pattern);
        }
    }

    /// <summary>For a path that an app has decoded.</summary>
    /// <returns>The default value if it adds nothing to <see cref="CompileForNormalized"/>, or is too large.</returns>
    internal static T? CompileForDecoded<T>(string pattern, Func<string, T> compile)
    {
        var forDecoded = Rewrite(pattern, character => !Structural.Contains(character));
        try
        {
            return forDecoded == Rewrite(pattern, IsUnreserved) ? default : compile(forDecoded);
        }
        catch (FormatException)
        {
            return default;
        }
    }

    /// <summary>Whether the pattern has the escape in its text, as in <c>%2f</c> or <c>%2[Ff]</c>.</summary>
    internal static bool Mentions(string pattern, string escape)
    {
        var withClass = escape[..^1] + InEitherCase(escape[^1]);
        return pattern.Contains(escape, StringComparison.OrdinalIgnoreCase)
            || pattern.Contains(withClass, StringComparison.OrdinalIgnoreCase);
    }

    /// <summary>The dot is unreserved too, but it is <see cref="Structural"/>.</summary>
    private static bool IsUnreserved(char character) => char.IsAsciiLetterOrDigit(character) || character is '-' or '_' or '~';

    /// <param name="decodes">Whether the result should also match this character without its escape.</param>
    private static string Rewrite(string pattern, Func<char, bool> decodes) =>
        pattern.Contains('%') ? Token().Replace(pattern, token => Rewrite(token, decodes)) : pattern;

    private static string Rewrite(Match token, Func<char, bool> decodes)
    {
        var escape = token.Groups["escape"].Value;
        if (escape.Length == 0)
        {
            return token.Value;
        }

        var inEitherCase = string.Concat(escape.Select(InEitherCase));
        var character = Uri.UnescapeDataString(escape);
        var isInvalidUtf8 = character.Contains('%');
        var isDecoded = !isInvalidUtf8 && !char.IsControl(character[0]) && decodes(character[0]);
        return isDecoded ? $"(?:{inEitherCase}|{Quote(character)})" : inEitherCase;
    }

    private static string InEitherCase(char digit) =>
        char.IsAsciiLetter(digit) ? $"[{char.ToUpperInvariant(digit)}{char.ToLowerInvariant(digit)}]" : $"{digit}";

    private static string Quote(string character) => "+*?()|[]{}^$# ".Contains(character[0]) ? $@"\{character}" : character;

    [GeneratedRegex(
        $"{EscapedCharacter}|{QuotedText}|{QuotedCharacter}|{CharacterClass}", RegexOptions.Singleline | RegexOptions.CultureInvariant)]
    private static partial Regex Token();
}
