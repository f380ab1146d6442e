using System.Text.RegularExpressions;

namespace Konsul.Mesh.Model.Acl;

/// <summary>
/// Prepares a policy's rules for storage. Servers and agents of every release parse the stored text alike, so a fault in it is mended or
/// refused when it is written.
/// </summary>
public static partial class AclRuleText
{
    /// <summary>The rules of a policy that is meant to have none.</summary>
    public const string None = "{}";

    /// <summary>Only LF ends a comment. CRLF stays, so that a client reads back what it wrote.</summary>
    public static string WithLineFeeds(string rules) => LoneCarriageReturn().Replace(rules, "\n");

    /// <summary>Whether it has no rules and does not say so, like an empty or truncated file.</summary>
    /// <exception cref="FormatException">The rules are invalid.</exception>
    public static bool IsBlank(string rules) => AclRuleParser.Parse(rules).IsEmpty && !rules.AsSpan().TrimStart().StartsWith('{');

    /// <summary>Whether a comment in the stored text hides rules, because its line ends with CR alone.</summary>
    public static bool HasHiddenRules(string rules)
    {
        try
        {
            var mended = WithLineFeeds(rules);
            return mended != rules && !AclRuleParser.Parse(mended).SequenceEqual(AclRuleParser.Parse(rules));
        }
        catch (FormatException)
        {
            return true;
        }
    }

    [GeneratedRegex(@"\r(?!\n)")]
    private static partial Regex LoneCarriageReturn();
}
