using System.Text.RegularExpressions;
using Konsul.Mesh.Model.Text.Patterns;

namespace Konsul.Mesh.Model.Text;

/// <summary>A compiled string matcher. Immutable and thread-safe.</summary>
public sealed class TextMatcher
{
    private readonly Form _form;
    private readonly string _text;
    private readonly StringComparison _compare;
    private readonly WholeTextRegex? _pattern;

    private TextMatcher(Form form, string text, bool ignoreCase, WholeTextRegex? pattern = null)
    {
        (_form, _text, _pattern) = (form, text, pattern);
        _compare = ignoreCase ? StringComparison.OrdinalIgnoreCase : StringComparison.Ordinal;
    }

    private enum Form
    {
        Any,
        Exact,
        Prefix,
        Suffix,
        Contains,
        Pattern,
    }

    /// <summary>Matches any text.</summary>
    public static TextMatcher Any { get; } = new(Form.Any, "", false);

    /// <summary>Every ASCII text that it matches starts with this, apart from case. Possibly empty.</summary>
    public string LiteralStart => _form is Form.Exact or Form.Prefix ? _text : _pattern?.LiteralStart ?? "";

    /// <summary>Uses the first non-empty argument; with none, matches any text.</summary>
    /// <param name="pattern">Must match the whole text.</param>
    /// <param name="ignoreCase">For all forms.</param>
    /// <exception cref="FormatException">The pattern is invalid; see <see cref="SafeRegex"/>.</exception>
    public static TextMatcher Of(
        string exact = "", string prefix = "", string suffix = "", string contains = "", string pattern = "", bool ignoreCase = false) =>
        exact.Length > 0 ? new(Form.Exact, exact, ignoreCase)
        : prefix.Length > 0 ? new(Form.Prefix, prefix, ignoreCase)
        : suffix.Length > 0 ? new(Form.Suffix, suffix, ignoreCase)
        : contains.Length > 0 ? new(Form.Contains, contains, ignoreCase)
        : pattern.Length > 0 ? new(Form.Pattern, pattern, ignoreCase, SafeRegex.CompileWhole(pattern, ignoreCase))
        : Any;

    /// <summary>For a pattern that is derived from a checked one, and so may be longer than a user's.</summary>
    /// <exception cref="FormatException">It is too large.</exception>
    internal static TextMatcher OfDerived(string pattern, bool ignoreCase) =>
        new(Form.Pattern, pattern, ignoreCase, new WholeTextRegex(pattern, ignoreCase));

    /// <exception cref="RegexMatchTimeoutException">A pattern timed out, so the result is unknown.</exception>
    public bool Matches(string value) => _form switch
    {
        Form.Any => true,
        Form.Exact => value.Equals(_text, _compare),
        Form.Prefix => value.StartsWith(_text, _compare),
        Form.Suffix => value.EndsWith(_text, _compare),
        Form.Contains => value.Contains(_text, _compare),
        _ => _pattern!.IsMatch(value),
    };
}
