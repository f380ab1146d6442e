namespace Konsul.Mesh.Model.Text;

/// <summary>
/// The whole segments with which every match of a path's pattern starts, if they have an escape. They name a place as a prefix does, so
/// <c>/a%2Fb/.*</c> names <c>/a/b/c</c> for an app that decodes slashes, while <c>.*%2F.*</c> is only about the escape.
/// </summary>
internal sealed class PatternStart
{
    private readonly string _written;
    private readonly string[] _decoded;
    private readonly StringComparison _comparison;

    private PatternStart(string written, bool ignoreCase)
    {
        _written = written;
        _decoded = RequestPath.DecodedForms(written, isPrefix: true);
        _comparison = ignoreCase ? StringComparison.OrdinalIgnoreCase : StringComparison.Ordinal;
    }

    /// <param name="pattern">As its author wrote it.</param>
    public static PatternStart? Of(TextMatcher pattern, bool ignoreCase)
    {
        var literal = pattern.LiteralStart;
        var segments = literal[..(literal.LastIndexOf('/') + 1)];
        return segments.Contains('%') ? new PatternStart(segments, ignoreCase) : null;
    }

    /// <summary>The decoded path with its start spelled as in the pattern. Empty if it starts elsewhere.</summary>
    public IEnumerable<string> Respell(string decoded) =>
        _decoded.Where(start => decoded.StartsWith(start, _comparison)).Select(start => _written + decoded[start.Length..]);
}
