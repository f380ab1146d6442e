using System.Globalization;
using System.Text.RegularExpressions;
using Konsul.Mesh.Model.Text;

namespace Konsul.Mesh.Model.Authorization;

/// <summary>
/// The users of an htpasswd file, whose lines are USER:HASH. A line that cannot be used is skipped and reported. Refusing the whole file
/// would keep its previous contents in force, with the users who have been removed since.
/// </summary>
public sealed partial class PasswordFile
{
    /// <summary>This and <see cref="MaxRounds"/> bound one check to a second or two, for which the others wait.</summary>
    private const int MaxBcryptCost = 14;

    private const int MaxRounds = 1_000_000;

    private readonly Dictionary<string, string> _hashes = new(StringComparer.Ordinal);

    public PasswordFile(string text)
    {
        foreach (var (index, written) in text.ReplaceLineEndings("\n").Split('\n').Index())
        {
            // Files that were joined have a byte order mark in the middle.
            var line = written.Trim().TrimStart('\uFEFF');
            if (line is not ("" or ['#', ..]) && Add(line) is { } reason)
                Problem ??= $"line {index + 1} is skipped, because {reason}";
        }

        Problem ??= _hashes.Count == 0 ? "it has no users" : null;
    }

    /// <summary>By user name.</summary>
    public IReadOnlyDictionary<string, string> Hashes => _hashes;

    /// <summary>The first one; null if there is none. It never quotes the file, which may hold a password in the clear.</summary>
    public string? Problem { get; }

    private static string? WhyUnusable(string hash)
    {
        if (SupportedHash().Match(hash) is not { Success: true } match)
            return "its password is not hashed with bcrypt, APR1, SHA-crypt or SHA-1; set it again with htpasswd -B";
        if (NumberOf(match.Groups["cost"]) is < 4 or > MaxBcryptCost)
            return $"its bcrypt cost is not between 4 and {MaxBcryptCost}";
        return NumberOf(match.Groups["rounds"]) is < 1000 or > MaxRounds ? $"its rounds are not between 1000 and {MaxRounds}" : null;

        static int? NumberOf(Group digits) => digits.Success ? int.Parse(digits.ValueSpan, CultureInfo.InvariantCulture) : null;
    }

    [GeneratedRegex(
        """
        \A(?: \$2[aby]\$(?<cost>[0-9]{2})\$[./A-Za-z0-9]{53}
            | \$(?:apr1|1)\$[!-#%-~]{0,8}\$[./A-Za-z0-9]{22}
            | \$5\$(?:rounds=(?<rounds>[0-9]{1,9})\$)?(?!rounds=)[!-#%-~]{0,16}\$[./A-Za-z0-9]{43}
            | \$6\$(?:rounds=(?<rounds>[0-9]{1,9})\$)?(?!rounds=)[!-#%-~]{0,16}\$[./A-Za-z0-9]{86}
            | \{SHA\}[+/A-Za-z0-9]{27}=
        )\z
        """,
        RegexOptions.IgnorePatternWhitespace)]
    private static partial Regex SupportedHash();

    /// <returns>Null, or why the line is skipped.</returns>
    private string? Add(string line)
    {
        // A third field is a comment.
        if (line.Split(':', 3, StringSplitOptions.TrimEntries) is not [{ Length: > 0 } user, var hash, ..])
            return "it is not USER:HASH";
        if (user.Contains(UnicodeText.Replacement, StringComparison.Ordinal))
            return "its user name is not UTF-8";
        return WhyUnusable(hash) ?? (_hashes.TryAdd(user, hash) ? null : "an earlier line has the same user");
    }
}
