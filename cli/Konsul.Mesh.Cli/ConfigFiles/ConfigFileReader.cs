using System.Text.RegularExpressions;
using Konsul.Mesh.Cli.Manifests;
using Konsul.Mesh.Formats;
using Konsul.Mesh.Model.ConfigFiles;
using Konsul.Mesh.Model.Text;

namespace Konsul.Mesh.Cli.ConfigFiles;

/// <summary>Finds and parses files of config entries: HCL, JSON or YAML, as Consul's entries or as consul-k8s resources.</summary>
internal static partial class ConfigFileReader
{
    /// <summary>The API takes entries of 512 KiB; a file may hold several.</summary>
    public const int MaxFile = 16 << 20;

    /// <summary>The given files, and those with a known extension in the given directories and below, in order.</summary>
    /// <param name="skipped">Called with a message for everything else in the directories.</param>
    public static IReadOnlyList<string> Find(IEnumerable<string> paths, Action<string> skipped) =>
        [.. paths.SelectMany(path => (Directory.Exists(path) ? Walk(path, skipped) : [path]).Order(StringComparer.Ordinal))];

    /// <param name="skipped">Called with a message for an empty file and for each Kubernetes resource that is unrelated to Consul.</param>
    /// <param name="allKinds">Includes the <see cref="ControllerResources"/>.</param>
    /// <param name="warn">Called with a message for each value that a repeated key drops from a resource that is not an entry.</param>
    public static IReadOnlyList<ConfigDocument> Read(
        string path, Action<string> skipped, bool allKinds = false, Action<string>? warn = null)
    {
        try
        {
            using var stream = File.OpenRead(path);
            return Read(stream, path, skipped, allKinds, warn);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            throw new CliException(CliExit.BadFile, $"cannot read {path}: {e.Message}");
        }
    }

    public static IReadOnlyList<ConfigDocument> Read(
        Stream stream, string name, Action<string>? skipped = null, bool allKinds = false, Action<string>? warn = null)
    {
        List<ConfigNode> nodes;
        InvisibleCharacters invisible;
        try
        {
            var text = ConfigText.Read(stream, MaxFile)
                ?? throw new CliException(CliExit.BadFile, $"{name} is larger than {MaxFile >> 20} MiB");
            invisible = new(text);
            var (resources, remainder) = ForeignManifests.Extract(text, name, warn);
            var inFileOrder = Parse(remainder, name).Concat(resources).OrderBy(node => node.Line);
            nodes = [.. inFileOrder.SelectMany(KubernetesResources.Flatten)];
        }
        catch (ConfigFileException e)
        {
            throw ConfigDocument.Error(name, e.Line, e.Reason);
        }

        if (nodes.Count == 0)
            skipped?.Invoke($"{name}: it has no config entries");
        var documents = new List<ConfigDocument>();
        foreach (var node in nodes)
        {
            if (KubernetesResources.ForeignKind(node) is { } kind && !(allKinds && ControllerResources.Includes(node)))
                skipped?.Invoke($"{name}:{node.Line}: {DisplayText.Of(kind)} is not a Consul resource");
            else
                documents.Add(new ConfigDocument(name, invisible, node));
        }

        return documents;
    }

    private static List<string> Walk(string directory, Action<string> skipped)
    {
        var files = new List<string>();
        try
        {
            foreach (var path in Directory.EnumerateFileSystemEntries(directory).Order(StringComparer.Ordinal))
            {
                // Kubernetes keeps a mounted ConfigMap in ..data and links each file beside it.
                var name = Path.GetFileName(path);
                if (name == ".git" || name.StartsWith("..", StringComparison.Ordinal))
                    skipped($"{path}: it belongs to Git or Kubernetes");
                else if (Directory.Exists(path))
                    files.AddRange(Walk(path, skipped));
                else if (ExtensionOf(path) is ".hcl" or ".json" or ".yaml" or ".yml")
                    files.Add(path);
                else
                    skipped($"{path}: not a .hcl, .json, .yaml or .yml file");
            }
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            throw new CliException(CliExit.BadFile, $"cannot read {directory}: {e.Message}");
        }

        return files;
    }

    /// <summary>The content decides the format where the extension does not, and JSON is valid under any extension.</summary>
    public static List<ConfigNode> Parse(string text, string file)
    {
        var extension = ExtensionOf(file);
        var start = text.AsSpan(LeadingComments().Match(text).Length);
        if (start.IsEmpty)
            return [];
        var isYaml = extension is ".yaml" or ".yml";
        if (start[0] is '{' or '[' || (extension == ".json" && !YamlStart().IsMatch(start)))
        {
            try
            {
                return [JsonFileParser.Parse(text, lenient: false)];
            }
            catch (ConfigFileException) when (isYaml || (extension is not (".json" or ".hcl") && !JsonStart().IsMatch(start)))
            {
                return ParseYaml(text);
            }
        }

        try
        {
            if (extension == ".hcl" || (!isYaml && HclStart().IsMatch(start)))
                return [HclParser.ParseFile(text)];
        }
        catch (ConfigFileException e)
        {
            throw new ConfigFileException(e.Line, $"invalid HCL: {e.Reason}");
        }

        return ParseYaml(text);
    }

    private static List<ConfigNode> ParseYaml(string text) => YamlSyntax.Read(text, parser => YamlDocuments.Parse(text, parser));

    private static string ExtensionOf(string path) => Path.GetExtension(path).ToLowerInvariant();

    [GeneratedRegex(@"\A(?>\s+|(?:#|//)[^\n]*|/\*.*?\*/)*", RegexOptions.Singleline)]
    private static partial Regex LeadingComments();

    [GeneratedRegex("""\A"?\w+"?[ \t]*[={]""")]
    private static partial Regex HclStart();

    /// <summary>A text with a quoted first key is meant as JSON. Read as YAML, a comment in it would become part of the next key.</summary>
    [GeneratedRegex(@"\A[\[{\s]+""")]
    private static partial Regex JsonStart();

    [GeneratedRegex(@"\A(?:---|\w+:\s)")]
    private static partial Regex YamlStart();
}
