using System.Text;
using System.Text.Encodings.Web;
using System.Text.Json;
using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using Konsul.Mesh.Cli.Output;
using Konsul.Mesh.Injection;
using Konsul.Mesh.Model.Text;

namespace Konsul.Mesh.Cli.Commands.Inject;

/// <summary>One YAML or JSON document of a manifest file. Unless it is modified, it is written back as it was read.</summary>
internal sealed partial class ManifestDocument
{
    private const int MaxFile = 64 << 20;
    private static readonly JsonSerializerOptions Json = new()
    {
        WriteIndented = true,
        MaxDepth = 256,
        Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping,
    };

    private readonly string _text;
    private readonly YamlManifest? _yaml;

    /// <summary>The length of the separator and comments before the content.</summary>
    private readonly int _header;

    private ManifestDocument(string file, int firstLine, string text)
    {
        (_text, _header) = (text, Header().Match(text).Length);
        var headerLines = text.AsSpan(0, _header).Count('\n');
        Location = $"{file}:{firstLine + headerLines}";
        var content = text[_header..];
        try
        {
            _yaml = JsonStart().IsMatch(content) ? null : new YamlManifest(content);
            Root = _yaml is null
                ? JsonFileParser.Parse(content, lenient: false).ToJson((map, name, value) => map[name] = value)
                : _yaml.Root;
            if (Root is not null && Root.TextAt("kind") is null)
                throw new ConfigFileException(1, "not a Kubernetes object: kind is missing");
        }
        catch (ConfigFileException e)
        {
            throw new CliException(CliExit.BadFile, $"{file}:{firstLine + headerLines + e.Line - 1}: {e.Reason}");
        }
    }

    /// <summary>FILE:LINE, for messages.</summary>
    public string Location { get; }

    /// <summary>Null for a document that has only comments.</summary>
    public JsonNode? Root { get; }

    public bool IsModified { get; set; }

    /// <summary>The document's object, or the items of a List.</summary>
    public IEnumerable<JsonObject> Objects => Root is JsonObject root ? Flatten(root) : [];

    public static List<ManifestDocument> ReadAll(Stream stream, string file)
    {
        try
        {
            var text = ConfigText.Read(stream, MaxFile)
                ?? throw new CliException(CliExit.BadFile, $"{file} is larger than {MaxFile >> 20} MiB");
            var (documents, line) = (new List<ManifestDocument>(), 1);
            foreach (var part in Separator().Split(text).Where(part => part.Length > 0))
            {
                documents.Add(new ManifestDocument(file, line, part));
                line += part.AsSpan().Count('\n');
            }

            return documents;
        }
        catch (ConfigFileException e)
        {
            throw new CliException(CliExit.BadFile, $"{file}:{e.Line}: {e.Reason}");
        }
    }

    public static string Join(IEnumerable<ManifestDocument> documents, bool asYaml)
    {
        var output = new StringBuilder();
        foreach (var text in documents.Select(document => document.Write(asYaml)))
        {
            if (output.Length > 0 && !text.StartsWith("---", StringComparison.Ordinal))
                output.Append(output[^1] == '\n' ? "---\n" : "\n---\n");
            else if (output.Length > 0 && output[^1] != '\n')
                output.Append('\n');
            output.Append(text);
        }

        return output.ToString();
    }

    /// <summary>The only document, or a List of all their objects.</summary>
    public static string ToJson(IReadOnlyList<ManifestDocument> documents) =>
        (documents.Where(document => document.Root is not null).ToList() is [var only] ? only.Root! : new JsonObject
        {
            ["apiVersion"] = "v1",
            ["kind"] = "List",
            ["items"] = new JsonArray([.. documents.SelectMany(document => document.Objects).Select(item => item.DeepClone())]),
        }).ToJsonString(Json) + "\n";

    private static IEnumerable<JsonObject> Flatten(JsonObject item) =>
        item.TextAt("kind")?.EndsWith("List", StringComparison.Ordinal) == true && item["items"] is JsonArray
            ? item.ObjectsAt("items").SelectMany(Flatten)
            : [item];

    private string Write(bool asYaml)
    {
        if (Root is null || !(IsModified || (asYaml && _yaml is null)))
            return _text;
        var header = _text[.._header].TrimEnd() is { Length: > 0 } lines ? lines + "\n" : "";
        if (_yaml is null && !asYaml)
            return header + Root.ToJsonString(Json) + "\n";
        using var yaml = new MemoryStream();
        YamlText.Write(Root, yaml, _yaml is null ? null : _yaml.SourceOf);
        return header + Encoding.UTF8.GetString(yaml.ToArray());
    }

    [GeneratedRegex(@"^(?=---(?:\s|\z))", RegexOptions.Multiline)]
    private static partial Regex Separator();

    [GeneratedRegex(@"\A(?:---(?!\S)[ \t]*)?(?>[ \t]*(?:#[^\n]*|%(?:YAML|TAG) [^\n]*)?(?:\n|\z))*")]
    private static partial Regex Header();

    [GeneratedRegex("""\A\s*(?:/|\{\s*["/])""")]
    private static partial Regex JsonStart();
}
