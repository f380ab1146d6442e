using Konsul.Mesh.Hosting.Lifecycle;
using YamlDotNet.Core;
using YamlDotNet.Core.Events;
using YamlDotNet.RepresentationModel;

namespace Konsul.Mesh.Hosting.Options;

/// <summary>The configuration file: one flat mapping of keys to scalars or lists of scalars.</summary>
internal static class YamlFile
{
    private const int MaxBytes = 1 << 20;
    private const int MaxDepth = 32;

    /// <param name="options">Those that count for this verb.</param>
    /// <param name="others">Those of other verbs: legal, so that programs can share a file, but not used.</param>
    public static Dictionary<string, string> Read(string path, IReadOnlyList<OptionSpec> options, IEnumerable<OptionSpec> others)
    {
        var byKey = new Dictionary<string, OptionSpec>(StringComparer.Ordinal);
        foreach (var option in options.Concat(others))
        {
            foreach (var key in option.Keys)
            {
                byKey.TryAdd(key, option);
            }
        }

        // A file does not name another file.
        byKey.Remove(CommonOptions.Config);
        var values = new Dictionary<string, string>(StringComparer.Ordinal);
        foreach (var (key, node) in Root(path))
        {
            var where = $"{path} line {key.Start.Line}";
            var name = (key as YamlScalarNode)?.Value ?? throw new StartupException(ExitCode.BadFile, $"{where}: keys must be strings");
            if (!byKey.TryGetValue(name, out var option))
            {
                throw new StartupException(ExitCode.Usage, $"{where}: unknown key {name}{Suggestion.For(name, byKey.Values.Select(o => o.Key))}");
            }

            var value = ValueOf(node, option, where);
            if (value.Length > 0 && option.Validate(value) is { } reason)
            {
                throw new StartupException(ExitCode.Usage, $"{where}: {name} {reason}");
            }

            if (value.Length > 0 && !values.TryAdd(option.Name, value))
            {
                throw new StartupException(ExitCode.Usage, $"{where}: {option.Key} is set twice, under different names");
            }
        }

        return values;
    }

    private static string ValueOf(YamlNode node, OptionSpec option, string where) => node switch
    {
        YamlScalarNode scalar => IsNull(scalar) ? "" : scalar.Value ?? "",
        YamlSequenceNode list when option.Kind == OptionKind.List && list.Children.All(c => c is YamlScalarNode) =>
            string.Join(',', list.Children.Cast<YamlScalarNode>().Select(c => c.Value)),
        _ => throw new StartupException(
            ExitCode.Usage, $"{where}: {option.Key} must be {(option.Kind == OptionKind.List ? "a list of strings" : "a single value")}"),
    };

    /// <summary>The loader recurses without a limit, and the scanner reports some syntax errors without a position.</summary>
    private static void CheckSyntax(string text)
    {
        var (parser, position, open) = (new Parser(new StringReader(text)), Mark.Empty, new Stack<AnchorName>());
        try
        {
            while (parser.MoveNext())
            {
                position = parser.Current!.Start;
                if (parser.Current is NodeEvent { NestingIncrease: > 0 } collection)
                {
                    open.Push(collection.Anchor);
                }
                else if (parser.Current is MappingEnd or SequenceEnd)
                {
                    open.Pop();
                }

                if (open.Count > MaxDepth || (parser.Current is AnchorAlias alias && open.Contains(alias.Value)))
                {
                    throw new YamlException(position, position, $"more than {MaxDepth} levels of nesting");
                }
            }
        }
        catch (Exception e) when (e is not YamlException)
        {
            throw new YamlException(position, position, "syntax error; look for an unclosed bracket or quote", e);
        }
    }

    private static bool IsNull(YamlScalarNode scalar) => scalar.Style == ScalarStyle.Plain && scalar.Value is "" or "~" or "null";

    private static IEnumerable<KeyValuePair<YamlNode, YamlNode>> Root(string path)
    {
        try
        {
            using var file = File.OpenRead(path);
            if (file.CanSeek && file.Length > MaxBytes)
            {
                throw new StartupException(ExitCode.BadFile, $"the configuration file {path} is larger than {MaxBytes} bytes");
            }

            using var reader = new StreamReader(file);
            var text = reader.ReadToEnd();
            CheckSyntax(text);
            var yaml = new YamlStream();
            yaml.Load(new StringReader(text));
            return yaml.Documents.Count switch
            {
                0 => [],
                1 when yaml.Documents[0].RootNode is YamlMappingNode mapping => mapping.Children,
                1 when yaml.Documents[0].RootNode is YamlScalarNode scalar && IsNull(scalar) => [],
                _ => throw new StartupException(ExitCode.BadFile, $"the configuration file {path} must contain a single YAML mapping"),
            };
        }
        catch (YamlException e)
        {
            throw new StartupException(ExitCode.BadFile, $"{path} line {e.Start.Line}: invalid YAML: {e.Message}");
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            throw new StartupException(ExitCode.BadFile, $"cannot read the configuration file {path}: {e.Message}");
        }
    }
}
