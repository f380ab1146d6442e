using System.Diagnostics.CodeAnalysis;
using System.Globalization;
using System.Text.Json;
using Konsul.Mesh.Model.Text;

namespace Konsul.Mesh.Model.ConfigEntries;

/// <summary>
/// One object within an extension's free-form Arguments. Names may be in any case or in snake_case. HCL does not distinguish a block from
/// a list of one block, so either stands for the other.
/// </summary>
internal sealed class ExtensionArguments
{
    private readonly Dictionary<string, JsonProperty> _unread = [];
    private readonly List<ExtensionArguments> _children = [];
    private readonly string _path;

    public ExtensionArguments(string path, JsonElement value, List<SettingWarning> warnings)
    {
        (_path, Warnings) = (path, warnings);
        value = value.ValueKind == JsonValueKind.Array && value.GetArrayLength() == 1 ? value[0] : value;
        Require(value.ValueKind == JsonValueKind.Object, "", "must be an object");
        foreach (var member in value.EnumerateObject().Where(m => m.Value.ValueKind != JsonValueKind.Null))
            Require(_unread.TryAdd(Key(member.Name), member), member.Name, "is specified more than once");
    }

    public List<SettingWarning> Warnings { get; }

    /// <param name="name">Empty for the object itself.</param>
    public string PathOf(string name) => name.Length == 0 ? _path : $"{_path}.{DisplayText.Of(name)}";

    public void Require([DoesNotReturnIf(false)] bool isValid, string name, string problem)
    {
        if (!isValid)
            throw new ConfigEntryException(PathOf(name), $"{PathOf(name)} {problem}");
    }

    public void Warn(bool applies, string name, string problem)
    {
        if (applies)
            Warnings.Add(new(PathOf(name), problem));
    }

    public void Ignore(string name, string reason) => Warn(Take(name) is not null, name, $"has no effect: {reason}");

    public string Text(string name)
    {
        var value = Take(name);
        Require(value?.ValueKind is not (JsonValueKind.Object or JsonValueKind.Array), name, "must be a single value");
        return (value?.ValueKind == JsonValueKind.String ? value?.GetString() : value?.GetRawText()) ?? "";
    }

    public bool? Flag(string name)
    {
        var text = Text(name);
        Require(text is "" or "true" or "false", name, "must be true or false");
        return text.Length == 0 ? null : text == "true";
    }

    public int? Number(string name, int least, int most)
    {
        if (Text(name) is not { Length: > 0 } text)
            return null;
        var isValid = int.TryParse(text, CultureInfo.InvariantCulture, out var number) && number >= least && number <= most;
        Require(isValid, name, $"must be between {least} and {most}");
        return number;
    }

    public ExtensionArguments? Block(string name) => Take(name) is { } value ? Child(PathOf(name), value) : null;

    public List<ExtensionArguments>? Blocks(string name) => Take(name) switch
    {
        null => null,
        { ValueKind: JsonValueKind.Array } list => [.. list.EnumerateArray().Select((item, i) => Child($"{PathOf(name)}[{i}]", item))],
        { } only => [Child($"{PathOf(name)}[0]", only)],
    };

    /// <summary>Rejects what has not been read, at any depth.</summary>
    public void RejectUnknown()
    {
        foreach (var member in _unread.Values)
            Require(false, member.Name, "is an unknown field");
        _children.ForEach(child => child.RejectUnknown());
    }

    private static string Key(string name) => name.Replace("_", "", StringComparison.Ordinal).ToLowerInvariant();

    private JsonElement? Take(string name) => _unread.Remove(Key(name), out var member) ? member.Value : null;

    private ExtensionArguments Child(string path, JsonElement value)
    {
        _children.Add(new(path, value, Warnings));
        return _children[^1];
    }
}
