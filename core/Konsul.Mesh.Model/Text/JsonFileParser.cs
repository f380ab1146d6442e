using System.Text;
using System.Text.Json;

namespace Konsul.Mesh.Model.Text;

/// <summary>Parses a JSON file with line numbers. Duplicate keys are rejected, because one of the values would be lost.</summary>
public sealed class JsonFileParser
{
    private readonly byte[] _json;
    private int _counted;
    private int _line = 1;
    private int _values;

    private JsonFileParser(byte[] json) => _json = json;

    /// <param name="text">One JSON value.</param>
    /// <param name="lenient">Whether comments and trailing commas are allowed.</param>
    /// <exception cref="ConfigFileException">The text is invalid or nested too deeply.</exception>
    public static ConfigNode Parse(string text, bool lenient)
    {
        var parser = new JsonFileParser(Encoding.UTF8.GetBytes(text));
        var reader = new Utf8JsonReader(
            parser._json, new JsonReaderOptions { CommentHandling = JsonCommentHandling.Allow, AllowTrailingCommas = lenient });
        try
        {
            parser.Next(ref reader, lenient);
            var root = parser.Value(ref reader, lenient);
            parser.Next(ref reader, lenient);
            return root;
        }
        catch (JsonException e)
        {
            // The reader appends advice for programmers and a zero-based position.
            var reason = e.Message.Split([" Change the reader", " LineNumber:", " which is not supported"], StringSplitOptions.None)[0];
            reason = reason.StartsWith("'#'", StringComparison.Ordinal) ? "comments are not allowed" : reason.TrimEnd('.');
            var line = (int)(e.LineNumber ?? 0) + 1;
            throw new ConfigFileException(line, $"invalid JSON: {DisplayText.Of(reason, 160)}{new InvisibleCharacters(text).Hint(line)}");
        }
        catch (InvalidOperationException)
        {
            throw new ConfigFileException(parser._line, "invalid JSON: unpaired surrogate in a string");
        }
    }

    private JsonTokenType Next(ref Utf8JsonReader reader, bool lenient)
    {
        while (reader.Read())
        {
            _line += _json.AsSpan(_counted..(int)reader.TokenStartIndex).Count((byte)'\n');
            _counted = (int)reader.TokenStartIndex;
            if (reader.TokenType != JsonTokenType.Comment)
                return reader.TokenType;
            if (!lenient)
                throw new ConfigFileException(_line, "invalid JSON: comments are not allowed");
        }

        return JsonTokenType.None;
    }

    private ConfigNode Value(ref Utf8JsonReader reader, bool lenient)
    {
        ConfigNode.Count(ref _values, _line);
        var node = new ConfigNode(_line);
        switch (reader.TokenType)
        {
            case JsonTokenType.StartObject or JsonTokenType.StartArray when reader.CurrentDepth >= ConfigNode.MaxDepth:
                throw new ConfigFileException(_line, $"more than {ConfigNode.MaxDepth} levels of nesting");
            case JsonTokenType.StartObject:
                var (members, names) = (new List<(string, ConfigNode)>(), new HashSet<string>(StringComparer.Ordinal));
                while (Next(ref reader, lenient) == JsonTokenType.PropertyName)
                {
                    var (name, line) = (reader.GetString()!, _line);
                    if (!names.Add(name))
                        throw new ConfigFileException(line, $"field \"{DisplayText.Of(name)}\" is specified more than once");
                    Next(ref reader, lenient);
                    members.Add((name, Value(ref reader, lenient) with { Line = line }));
                }

                return node with { Members = members };
            case JsonTokenType.StartArray:
                var items = new List<ConfigNode>();
                while (Next(ref reader, lenient) is not (JsonTokenType.EndArray or JsonTokenType.None))
                    items.Add(Value(ref reader, lenient));
                return node with { Items = items };
            case JsonTokenType.String:
                return ConfigNode.String(_line, reader.GetString()!);
            case JsonTokenType.Number or JsonTokenType.True or JsonTokenType.False:
                return node with { Text = Encoding.ASCII.GetString(reader.ValueSpan) };
            default:
                return node;
        }
    }
}
