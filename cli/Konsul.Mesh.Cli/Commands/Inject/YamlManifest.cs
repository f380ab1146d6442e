using System.Globalization;
using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using Konsul.Mesh.Model.Text;
using YamlDotNet.Core;
using YamlDotNet.Core.Events;

namespace Konsul.Mesh.Cli.Commands.Inject;

/// <summary>
/// One YAML document as JSON, typed as kubectl types it (YAML 1.1). It remembers how each scalar was written, so that writing the document
/// back changes neither <c>0755</c> nor <c>"on"</c>. Aliases and merge keys are expanded.
/// </summary>
internal sealed partial class YamlManifest
{
    /// <summary>CustomResourceDefinitions nest far deeper than configuration files.</summary>
    private const int MaxDepth = 200;

    private readonly Dictionary<(JsonNode Node, string? Key), Scalar> _sources = [];
    private readonly Dictionary<AnchorName, Range> _anchors = [];
    private readonly List<ParsingEvent> _events = [];
    private int _values;

    /// <exception cref="ConfigFileException">The text is not valid YAML.</exception>
    public YamlManifest(string text)
    {
        var parser = new Parser(new StringReader(text));
        try
        {
            while (parser.MoveNext())
            {
                if (parser.Current is DocumentStart && _events.Count > 0)
                    throw new ConfigFileException((int)parser.Current.Start.Line, "invalid YAML: expected --- before the next document");
                if (parser.Current is DocumentStart && parser.MoveNext())
                    Expand(parser, depth: 0);
            }
        }
        catch (YamlException e)
        {
            throw YamlError.Of(text, e.Start.Line, e.Message);
        }
        catch (Exception e) when (e is InvalidOperationException or ArgumentException or OverflowException)
        {
            throw YamlError.Of(text, parser.Current?.Start.Line ?? 1, "syntax error; look for an unclosed bracket or quote");
        }

        var position = 0;
        Root = _events.Count == 0 ? null : Read(ref position, depth: 0);
    }

    public JsonNode? Root { get; }

    /// <summary>The source of a value, or of one of an object's keys; null for what was added since.</summary>
    public Scalar? SourceOf(JsonNode node, string? key) => _sources.GetValueOrDefault((node, key));

    private static JsonValue? ValueOf(Scalar scalar) => scalar.Value switch
    {
        var text when scalar.Style != ScalarStyle.Plain || scalar.Tag == "tag:yaml.org,2002:str" => JsonValue.Create(text),
        "" or "~" or "null" or "Null" or "NULL" => null,
        "true" or "True" or "TRUE" or "yes" or "Yes" or "YES" or "on" or "On" or "ON" or "y" or "Y" => JsonValue.Create(true),
        "false" or "False" or "FALSE" or "no" or "No" or "NO" or "off" or "Off" or "OFF" or "n" or "N" => JsonValue.Create(false),
        var text => (text is [not '_', ..] ? NumberOf(text.Replace("_", "", StringComparison.Ordinal)) : null) ?? JsonValue.Create(text),
    };

    private static JsonValue? NumberOf(string text)
    {
        if (RadixInteger().Match(text) is { Success: true } match)
        {
            var radix = match.Groups["hex"].Success ? 16 : match.Groups["binary"].Success ? 2 : 8;
            return JsonValue.Create((text[0] == '-' ? -1 : 1) * Convert.ToInt64(match.Groups["digits"].Value, radix));
        }

        return !DecimalNumber().IsMatch(text) ? null
            : long.TryParse(text, CultureInfo.InvariantCulture, out var integer) ? JsonValue.Create(integer)
            : double.Parse(text, CultureInfo.InvariantCulture) is var real && double.IsFinite(real) ? JsonValue.Create(real)
            : null;
    }

    private static void CheckDepth(int depth, ParsingEvent at)
    {
        if (depth > MaxDepth)
            throw new ConfigFileException((int)at.Start.Line, $"more than {MaxDepth} levels of nesting");
    }

    /// <summary>Appends the events of the current node, with those of its anchor in place of each alias.</summary>
    private void Expand(Parser parser, int depth)
    {
        var (current, start) = (parser.Current!, _events.Count);
        var line = (int)current.Start.Line;
        CheckDepth(depth, current);
        var events = current is not AnchorAlias alias ? [current]
            : _anchors.TryGetValue(alias.Value, out var range) ? _events[range]
            : throw new ConfigFileException(line, $"invalid YAML: unknown anchor {DisplayText.Of(alias.Value.Value)}");
        foreach (var item in events)
        {
            ConfigNode.Count(ref _values, line);
            _events.Add(item);
        }

        if (current is MappingStart or SequenceStart)
        {
            while (parser.MoveNext() && parser.Current is not (MappingEnd or SequenceEnd))
                Expand(parser, depth + 1);
            _events.Add(parser.Current!);
        }

        if (current is NodeEvent { Anchor.IsEmpty: false } anchored)
            _anchors[anchored.Anchor] = start.._events.Count;
    }

    private JsonNode? Read(ref int position, int depth)
    {
        var current = _events[position++];
        CheckDepth(depth, current);
        if (current is Scalar scalar)
        {
            var value = ValueOf(scalar);
            if (value is not null)
                _sources[(value, null)] = scalar;
            return value;
        }

        JsonNode node = current is MappingStart ? new JsonObject() : new JsonArray();
        var names = new HashSet<string>(StringComparer.Ordinal);
        while (_events[position] is not (MappingEnd or SequenceEnd))
        {
            if (node is JsonArray list)
                list.Add(Read(ref position, depth + 1));
            else
                ReadMember((JsonObject)node, names, ref position, depth + 1);
        }

        position++;
        return node;
    }

    private void ReadMember(JsonObject map, HashSet<string> names, ref int position, int depth)
    {
        var line = (int)_events[position].Start.Line;
        var key = _events[position++] as Scalar ?? throw new ConfigFileException(line, "invalid YAML: mapping keys must be scalars");
        var value = Read(ref position, depth);
        if (key is not { Value: "<<", Style: ScalarStyle.Plain })
        {
            if (!names.Add(key.Value))
                throw new ConfigFileException(line, $"field \"{DisplayText.Of(key.Value)}\" is specified more than once");
            (map[key.Value], _sources[(map, key.Value)]) = (value, key);
            return;
        }

        foreach (var node in (value as JsonArray)?.ToList() ?? [value])
        {
            var source = node as JsonObject ?? throw new ConfigFileException(line, "invalid YAML: << requires a mapping");
            var members = source.Where(member => !map.ContainsKey(member.Key)).ToList();
            source.Clear();
            foreach (var (name, member) in members)
                (map[name], _sources[(map, name)]) = (member, _sources[(source, name)]);
        }
    }

    [GeneratedRegex(@"\A[-+]?0(?:(?<hex>x)(?<digits>[0-9a-fA-F]{1,15})|(?<binary>b)(?<digits>[01]{1,63})|o?(?<digits>[0-7]{1,21}))\z")]
    private static partial Regex RadixInteger();

    [GeneratedRegex(@"\A[-+]?(?:\.[0-9]+|[0-9]+(?:\.[0-9]*)?)(?:[eE][-+]?[0-9]+)?\z")]
    private static partial Regex DecimalNumber();
}
