using System.Globalization;
using System.Text;
using System.Text.Json.Nodes;

namespace Konsul.Mesh.Model.Text;

/// <summary>
/// Parses HCL 1: <c>name = value</c>, blocks <c>name { }</c> and <c>name "label" { }</c>, lists, strings, heredocs, numbers, booleans
/// and comments.
/// </summary>
public sealed class HclParser
{
    private const int MaxDepth = ConfigNode.MaxDepth;
    private readonly string _text;
    private readonly bool _isFile;
    private int _at;
    private int _depth;
    private int _counted;
    private int _line = 1;
    private int _values;
    private int _unclosedUntil;

    private HclParser(string text, bool isFile) => (_text, _isFile) = (text, isFile);

    /// <summary>
    /// Parses the subset that ACL rules may use. Servers of every version parse the same stored rules, so the subset must not change.
    /// </summary>
    /// <param name="put">Adds a value to a block, which may have one of that name; by default repeated names are merged.</param>
    /// <exception cref="FormatException">With the line.</exception>
    public static JsonObject Parse(string text, Action<JsonObject, string, JsonNode?>? put = null)
    {
        try
        {
            return (JsonObject)new HclParser(text, isFile: false).Body(isBlock: false).ToJson(put ?? ConfigTree.Put)!;
        }
        catch (ConfigFileException e)
        {
            throw new FormatException(e.Message, e);
        }
    }

    /// <summary>Parses a file, which may also have unquoted labels, all of HCL's escapes, and quotes within <c>${ }</c>.</summary>
    /// <exception cref="ConfigFileException">The text is invalid or nested too deeply.</exception>
    public static ConfigNode ParseFile(string text) => new HclParser(text, isFile: true).Body(isBlock: false);

    private char Now => _at < _text.Length ? _text[_at] : '\0';

    private int Line
    {
        get
        {
            var end = Math.Min(_at, _text.Length);
            _line += _text.AsSpan(_counted..end).Count('\n');
            _counted = end;
            return _line;
        }
    }

    private ConfigNode Body(bool isBlock)
    {
        if (++_depth > MaxDepth)
            throw SyntaxError($"more than {MaxDepth} levels of nesting");
        var members = new List<(string, ConfigNode)>();
        var body = new ConfigNode(Line) { Members = members };
        while (true)
        {
            Skip();
            if (Now == ',')
            {
                _at++;
                continue;
            }

            if (Now == '}' && isBlock)
            {
                _at++;
                _depth--;
                return body;
            }

            if (_at >= _text.Length)
                return isBlock ? throw new ConfigFileException(body.Line, "unterminated block") : body;
            members.Add(Entry());
        }
    }

    private (string, ConfigNode) Entry()
    {
        var (line, name) = (Line, Name());
        Skip();
        if (Now == '=')
        {
            _at++;
            Skip();
            return (name, Value() with { Line = line });
        }

        // Each label is one more level.
        var labels = new List<string>();
        while (Now == '"' || (_isFile && char.IsLetter(Now) && Line == line))
        {
            if (++_depth > MaxDepth)
                throw SyntaxError($"more than {MaxDepth} levels of nesting");
            CountValue();
            labels.Add(Name());
            Skip();
        }

        if (Now != '{')
            throw new ConfigFileException(line, $"expected \"=\" or \"{{\" after \"{DisplayText.Of(name)}\"");
        _at++;
        CountValue();
        var block = Body(isBlock: true) with { Line = line };
        _depth -= labels.Count;
        for (var i = labels.Count - 1; i >= 0; i--)
            block = new ConfigNode(line) { Members = [(labels[i], block)] };
        return (name, block);
    }

    private ConfigNode Value()
    {
        CountValue();
        var line = Line;
        switch (Now)
        {
            case '"':
                return ConfigNode.String(line, Quoted());
            case '[':
                return new ConfigNode(line) { Items = List() };
            case '{':
                _at++;
                return Body(isBlock: true);
            case '<' when _text.AsSpan(_at).StartsWith("<<"):
                return ConfigNode.String(line, HereDocument());
            default:
                return new ConfigNode(line) { Text = Literal(Word()) };
        }
    }

    private void CountValue()
    {
        if (_isFile)
            ConfigNode.Count(ref _values, Line);
    }

    private string Literal(string word)
    {
        var culture = CultureInfo.InvariantCulture;
        return word is "true" or "false" ? word
            : long.TryParse(word, NumberStyles.AllowLeadingSign, culture, out var whole) ? whole.ToString(culture)
            : double.TryParse(word, NumberStyles.Float, culture, out var number) && double.IsFinite(number) ? number.ToString(culture)
            : throw SyntaxError($"expected a value, got \"{DisplayText.Of(word)}\"");
    }

    private List<ConfigNode> List()
    {
        if (++_depth > MaxDepth)
            throw SyntaxError($"more than {MaxDepth} levels of nesting");
        _at++;
        var (list, line) = (new List<ConfigNode>(), Line);
        while (true)
        {
            Skip();
            if (Now == ']')
            {
                _at++;
                _depth--;
                return list;
            }

            if (_at >= _text.Length)
                throw new ConfigFileException(line, "unterminated list");
            var needsComma = !_isFile || Now != '<';
            list.Add(Value());
            Skip();
            if (Now == ',')
                _at++;
            else if (Now != ']' && needsComma)
                throw SyntaxError("expected \",\" or \"]\" in a list");
        }
    }

    private string Name() => Now == '"' ? Quoted() : Word();

    private string Word()
    {
        var start = _at;
        while (char.IsLetterOrDigit(Now) || Now is '_' or '-' or '.' or '+')
            _at++;
        return _at > start ? _text[start.._at] : throw SyntaxError($"unexpected character '{(char.IsControl(Now) ? '?' : Now)}'");
    }

    private string Quoted()
    {
        var value = new StringBuilder();
        for (_at++; Now != '"'; _at++)
        {
            if (_at >= _text.Length || Now == '\n')
                throw SyntaxError("unterminated string");
            if (Now == '\\')
                value.Append(Escape());
            else if (_isFile && _text.AsSpan(_at).StartsWith("${") && Interpolation() is { } verbatim)
                value.Append(verbatim);
            else
                value.Append(Now);
        }

        _at++;
        return value.ToString();
    }

    private string Escape()
    {
        _at++;
        if ((_isFile ? "ntr\"\\abfv" : "ntr\"\\").IndexOf(Now, StringComparison.Ordinal) is >= 0 and var simple)
            return "\n\t\r\"\\\a\b\f\v".Substring(simple, 1);
        var digits = !_isFile ? 0 : Now switch { 'x' => 2, 'u' => 4, 'U' => 8, _ => 0 };
        if (digits == 0 || _at + digits >= _text.Length
            || !int.TryParse(_text.AsSpan(_at + 1, digits), NumberStyles.AllowHexSpecifier, CultureInfo.InvariantCulture, out var code)
            || !Rune.TryCreate(code, out var rune) || (digits == 2 && !rune.IsAscii))
        {
            throw SyntaxError("invalid escape sequence in a string");
        }

        _at += digits;
        return rune.ToString();
    }

    /// <summary>HCL 1 keeps <c>${ }</c> as written, with its quotes and backslashes. Null if it is not closed.</summary>
    private string? Interpolation()
    {
        var end = _at + 1;
        for (var open = 0; _at >= _unclosedUntil && end < _text.Length && _text[end] != '\n'; end++)
        {
            open += _text[end] switch { '{' => 1, '}' => -1, _ => 0 };
            if (open == 0)
            {
                (var start, _at) = (_at, end);
                return _text[start..(end + 1)];
            }
        }

        // Scanning the rest of the line again for each "${" would take quadratic time.
        _unclosedUntil = Math.Max(_unclosedUntil, end);
        return null;
    }

    private string HereDocument()
    {
        var start = Line;
        _at += 2;
        var indented = Now == '-';
        if (indented)
            _at++;
        var mark = Word();
        var lines = new List<string>();
        for (var end = _text.IndexOf('\n', _at); end >= 0; end = _text.IndexOf('\n', _at))
        {
            _at = end + 1;
            var next = _text.IndexOf('\n', _at);
            var line = next < 0 ? _text[_at..] : _text[_at..next];
            if (line.Trim() == mark)
            {
                // <<- removes the closing marker's indentation, if every line has it.
                _at += line.Length;
                var indent = line[..^line.TrimStart().Length];
                indented &= lines.All(l => l.Length == 0 || l.StartsWith(indent, StringComparison.Ordinal));
                var remove = indented ? indent.Length : 0;
                return string.Concat(lines.Select(l => $"{l[Math.Min(remove, l.Length)..]}\n"));
            }

            lines.Add(line.TrimEnd('\r'));
        }

        throw new ConfigFileException(start, $"unterminated heredoc: missing {DisplayText.Of(mark)}");
    }

    private void Skip()
    {
        while (true)
        {
            if (char.IsWhiteSpace(Now))
            {
                _at++;
            }
            else if (Now == '#' || _text.AsSpan(Math.Min(_at, _text.Length)).StartsWith("//"))
            {
                var end = _text.IndexOf('\n', _at);
                _at = end < 0 ? _text.Length : end;
            }
            else if (_text.AsSpan(Math.Min(_at, _text.Length)).StartsWith("/*"))
            {
                var end = _text.IndexOf("*/", _at, StringComparison.Ordinal);
                _at = end < 0 ? throw SyntaxError("unterminated comment") : end + 2;
            }
            else
            {
                return;
            }
        }
    }

    private ConfigFileException SyntaxError(string what) => new(Line, what + new InvisibleCharacters(_text).Hint(Line));
}
