using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using Konsul.Mesh.Hosting.Lifecycle;
using Konsul.Mesh.Model.ConfigEntries;
using Konsul.Mesh.Model.ConfigFiles;
using Konsul.Mesh.Model.Text;

namespace Konsul.Mesh.Api.ConsulAgent;

/// <summary>The JSON and HCL files of Consul's agent and its <c>-hcl</c> flags, merged in order.</summary>
public sealed partial class AgentConfigFiles
{
    private const int MaxBytes = 1024 * 1024;

    private string _source = "";
    private bool _isJson;

    private AgentConfigFiles()
    {
    }

    /// <summary>With deprecated keys under their current names, and with <c>config_entries.bootstrap</c> left empty.</summary>
    public JsonObject Root { get; } = [];

    /// <summary>The entries of <c>config_entries.bootstrap</c>.</summary>
    public List<ConfigEntry> Entries { get; } = [];

    /// <summary>The file and line that last set each key.</summary>
    public Dictionary<string, string> Positions { get; } = new(StringComparer.Ordinal);

    /// <summary>Entries of the configuration directories that are not configuration files.</summary>
    public List<string> Skipped { get; } = [];

    /// <exception cref="StartupException">A file is unreadable or invalid (64), or too large (65).</exception>
    public static AgentConfigFiles Read(IReadOnlyList<AgentFlags.Source> sources)
    {
        var files = new AgentConfigFiles();
        var format = sources.LastOrDefault(s => s.Flag == "config-format")?.Value ?? "";
        if (format is not ("" or "json" or "hcl"))
            throw new StartupException(ExitCode.Usage, "-config-format must be json or hcl");
        foreach (var (flag, value) in sources.Where(s => s.Flag != "config-format"))
        {
            files._source = flag == "hcl" ? "-hcl" : value;
            try
            {
                if (flag == "hcl")
                    files.Add(value, isJson: false);
                else
                    files.AddPath(value, format);
            }
            catch (ConfigFileException e)
            {
                throw new StartupException(ExitCode.Usage, $"{files._source}: {e.Message}", e);
            }
            catch (Exception e) when (e is IOException or UnauthorizedAccessException || (e is ArgumentException && value.Length == 0))
            {
                throw new StartupException(ExitCode.Usage, $"cannot read {files._source}: {e.Message.TrimEnd('.')}", e);
            }
        }

        return files;
    }

    /// <summary>Either flag takes a file or a directory.</summary>
    private void AddPath(string path, string format)
    {
        var isDirectory = Directory.Exists(path);
        foreach (var file in isDirectory ? Directory.GetFileSystemEntries(path).Order(StringComparer.Ordinal).ToList() : [path])
        {
            var extension = Path.GetExtension(file).ToLowerInvariant();
            if (isDirectory && (Directory.Exists(file) || (format.Length == 0 && extension is not (".json" or ".hcl"))))
            {
                Skipped.Add(file);
                continue;
            }

            _source = file;
            using var stream = File.OpenRead(file);
            var text = ConfigText.Read(stream, MaxBytes)
                ?? throw new StartupException(ExitCode.BadFile, $"{file} is larger than {MaxBytes} bytes");
            Add(text, format == "json" || (format.Length == 0 && extension == ".json"));
        }
    }

    private void Add(string text, bool isJson)
    {
        if (string.IsNullOrWhiteSpace(text))
            return;
        _isJson = isJson || text.AsSpan().TrimStart().StartsWith('{');
        var root = _isJson ? JsonFileParser.Parse(text, lenient: true) : HclParser.ParseFile(text);
        var config = new JsonObject();
        if (root.Members is null)
            throw new ConfigFileException(root.Line, "the top-level value must be an object");
        AddBlock(config, root, "");
        DeprecatedKeys.Rename(config);
        ConfigTree.Merge(Root, config);
    }

    private void AddBlock(JsonObject target, ConfigNode block, string prefix)
    {
        foreach (var (written, value) in block.Members!)
        {
            var isCaConfig = prefix is "connect.ca_config." or "connect.ca_config.auth_method.";
            var name = isCaConfig ? WordBoundary().Replace(written, "_").ToLowerInvariant() : written;
            var path = prefix + DisplayText.Of(name);
            if (value.IsNull)
            {
                // Null means unset, but here it is more likely a template's undefined variable, and the default is open.
                if (path is "acl.enabled" or "acl.default_policy" or "acl_default_policy" or "default_intention_policy"
                    || name is "verify_incoming" or "verify_incoming_https")
                {
                    throw new ConfigFileException(value.Line, $"{path} is null; set a value or remove it");
                }

                continue;
            }

            if (prefix.Count(c => c == '.') < 3)
                Positions[path] = $"{_source}: line {value.Line}";
            var items = value.Items ?? [value];
            if (path == "config_entries.bootstrap")
            {
                Entries.AddRange(items.Select(ReadEntry));
                target[name] = new JsonArray();
            }
            else if (path is "service" or "services" or "check" or "checks")
            {
                var definitions = value.ToJson(_isJson ? ConfigTree.Put : PutDefinition);
                LenientJson.UnwrapBlocks(definitions, IsListOfBlocks);
                PutDefinition(target, name, definitions);
            }
            else if (items.Count > 0 && items.All(item => item.Members is not null))
            {
                // A block may also be written as a list of blocks.
                var child = target[name] as JsonObject ?? (JsonObject)(target[name] = new JsonObject());
                foreach (var item in items)
                    AddBlock(child, item, path + ".");
            }
            else
            {
                ConfigTree.Put(target, name, value.ToJson(ConfigTree.Put));
            }
        }
    }

    private static ConfigEntry ReadEntry(ConfigNode node)
    {
        try
        {
            return new EntryDocument(node).Read();
        }
        catch (ConfigFileException e)
        {
            throw new ConfigFileException(e.Line, $"config_entries.bootstrap: {e.Reason}");
        }
    }

    /// <summary>Repeated blocks of these names form a list, also across files.</summary>
    private static void PutDefinition(JsonObject target, string name, JsonNode? value)
    {
        var many = name is "service" or "check" ? name + "s" : name;
        if (value is JsonObject && IsListOfBlocks(many))
            value = new JsonArray(value);
        ConfigTree.Put(target, value is JsonArray ? many : name, value);
    }

    private static bool IsListOfBlocks(string name) => name.ToLowerInvariant() is "services" or "checks" or "upstreams" or "paths";

    /// <summary>The keys of <c>ca_config</c> may be written as in the HTTP API: <c>LeafCertTTL</c>.</summary>
    [GeneratedRegex("(?<=[a-z])(?=[A-Z])|(?<=[A-Z])(?=[A-Z][a-z])")]
    private static partial Regex WordBoundary();
}
