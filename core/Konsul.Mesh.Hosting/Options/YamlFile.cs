using Konsul.Mesh.Formats;
using Konsul.Mesh.Hosting.Lifecycle;

namespace Konsul.Mesh.Hosting.Options;

/// <summary>The configuration file: keys with scalars or lists of scalars. A block "a: {b: 1}" stands for "a_b: 1".</summary>
internal static class YamlFile
{
    private const int MaxBytes = 1 << 20;

    /// <param name="options">The current verb's options.</param>
    /// <param name="others">Other verbs' options: accepted but ignored, so that programs can share a file.</param>
    /// <param name="empty">Receives the position of each key without a value, by option name.</param>
    public static Dictionary<string, string> Read(
        string path, IReadOnlyList<OptionSpec> options, IEnumerable<OptionSpec> others, Dictionary<string, string> empty,
        List<string> warnings)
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
        var (text, root) = Root(path);
        foreach (var (name, node) in root.SelectMany(entry => Flatten(entry.Name, entry.Value, byKey)))
        {
            var where = $"{path} line {node.Line}";
            StartupException Invalid(string why) => new(ExitCode.Usage, $"{where}: {why}{new InvisibleCharacters(text).Hint(node.Line)}");
            if (!byKey.TryGetValue(name, out var option))
            {
                throw Invalid($"unknown key {name}{Suggestion.For(name, byKey.Values.Select(o => o.Key))}");
            }

            var value = ValueOf(node, option, where);
            if (option.IsEmpty(value))
            {
                // [] is a deliberate value.
                if (node.Items is not [])
                {
                    empty[option.Name] = $"{where}: {name}";
                }

                continue;
            }

            if (option.Validate(value) is { } reason)
            {
                throw Invalid($"{name} {reason}");
            }

            if (option.Kind is OptionKind.Text or OptionKind.Secret && InvisibleCharacters.Around(value) is { } character)
            {
                warnings.Add($"{where}: the value of {name} starts or ends with {character}");
            }

            if (!values.TryAdd(option.Name, value))
            {
                throw new StartupException(ExitCode.Usage, $"{where}: {option.Key} is set twice, under different names");
            }
        }

        return values;
    }

    private static IEnumerable<(string, ConfigNode)> Flatten(string name, ConfigNode node, Dictionary<string, OptionSpec> options) =>
        node.Members is null || options.ContainsKey(name) || !options.Keys.Any(key => key.StartsWith(name + "_", StringComparison.Ordinal))
            ? [(name, node)]
            : node.Members.Select(member => ($"{name}_{member.Name}", member.Value));

    private static string ValueOf(ConfigNode node, OptionSpec option, string where) => node switch
    {
        { Text: { } text } => IsNull(node) ? "" : text,
        { Items: { } items } when option.Kind == OptionKind.List && items.All(item => item.Text is not null) =>
            string.Join(',', items.Select(item => item.Text)),
        _ => throw new StartupException(
            ExitCode.Usage, $"{where}: {option.Key} must be {(option.Kind == OptionKind.List ? "a list of strings" : "a single value")}"),
    };

    private static bool IsNull(ConfigNode node) => node is { IsString: false, Text: "" or "~" or "null" or "Null" or "NULL" };

    private static (string Text, IReadOnlyList<(string Name, ConfigNode Value)> Members) Root(string path)
    {
        try
        {
            using var file = File.OpenRead(path);
            var text = ConfigText.Read(file, MaxBytes)
                ?? throw new StartupException(ExitCode.BadFile, $"the configuration file {path} is larger than {MaxBytes} bytes");
            return YamlDocuments.Parse(text, isOptionFile: true) switch
            {
                [] => (text, []),
                [{ Members: { } members }] => (text, members),
                [var only] when IsNull(only) => (text, []),
                _ => throw new StartupException(
                    ExitCode.BadFile,
                    $"the configuration file {path} must contain a single YAML mapping{new InvisibleCharacters(text).Hint(1)}"),
            };
        }
        catch (ConfigFileException e)
        {
            throw new StartupException(ExitCode.BadFile, $"{path} {e.Message}");
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            throw new StartupException(ExitCode.BadFile, $"cannot read the configuration file {path}: {e.Message}");
        }
    }
}
