using System.Text.RegularExpressions;

namespace Konsul.Mesh.Model.Text;

/// <summary>Finds the characters that text copied from a web page has in place of spaces. YAML and JSON read them as letters.</summary>
public sealed partial class InvisibleCharacters(string text)
{
    /// <summary>In lines. A parser may report an error at the start of the enclosing block.</summary>
    private const int MaxDistance = 20;
    private const int MaxLines = 10_000;

    private Dictionary<long, char> ByLine => field ??= Scan();

    /// <summary>A suffix for an error at <paramref name="line"/> that names the nearest one outside comments; empty if none.</summary>
    public string Hint(long line) => Enumerable.Range(0, MaxDistance).SelectMany(distance => new[] { line - distance, line + distance })
        .Where(ByLine.ContainsKey).Select(at => $" (line {at} has {Name(ByLine[at])}; retype it)").FirstOrDefault("");

    /// <summary>Names the one that a value starts or ends with; null if there is none.</summary>
    public static string? Around(string value) => AtEitherEnd().Match(value) is { Success: true } match ? Name(match.Value[0]) : null;

    private Dictionary<long, char> Scan()
    {
        var (found, number) = (new Dictionary<long, char>(), 0);
        foreach (var range in text.AsSpan().Split('\n'))
        {
            number++;
            var line = text.AsSpan(range);
            var matches = InvisibleOrComment().EnumerateMatches(line);
            if (matches.MoveNext() && line[matches.Current.Index] is not ('#' or '/') and var character && found.Count < MaxLines)
                found[number] = character;
        }

        return found;
    }

    private static string Name(char c) => $"{(c is '\u00A0' or '\u202F' ? "a no-break space" : "an invisible character")}, U+{(int)c:X4}";

    [GeneratedRegex(@"[\p{Zs}\p{Cf}-[ ]]|(?<!\S)(?:#|//)")]
    private static partial Regex InvisibleOrComment();

    [GeneratedRegex(@"\A[\p{Zs}\p{Cf}-[ ]]|[\p{Zs}\p{Cf}-[ ]]\z")]
    private static partial Regex AtEitherEnd();
}
