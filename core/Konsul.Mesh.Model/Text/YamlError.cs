namespace Konsul.Mesh.Model.Text;

/// <summary>Turns a YAML scanner's error into one that names the offending line.</summary>
public static class YamlError
{
    /// <summary>The scanner reports a tab in the indentation at the token before it, or as an unrelated error on the tab's line.</summary>
    public static ConfigFileException Of(string text, long line, string reason)
    {
        var mentionsTab = reason.Contains(" tab", StringComparison.Ordinal);
        var number = 0;
        foreach (var range in text.AsSpan().Split('\n'))
        {
            if (++number > line && !mentionsTab)
                break;
            var current = text.AsSpan(range);
            if (number >= line && current.TrimStart(' ').StartsWith('\t') && !current.IsWhiteSpace())
                return new ConfigFileException(number, "invalid YAML: a tab is used for indentation; use spaces");
        }

        return new ConfigFileException(
            (int)line, $"invalid YAML: {DisplayText.Of(reason.ReplaceLineEndings(" "), 200)}{new InvisibleCharacters(text).Hint(line)}");
    }
}
