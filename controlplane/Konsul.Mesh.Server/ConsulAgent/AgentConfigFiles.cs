using System.Text.Json;
using System.Text.Json.Nodes;
using Konsul.Mesh.Hosting.Lifecycle;
using Konsul.Mesh.Model.Text;

namespace Konsul.Mesh.Server.ConsulAgent;

/// <summary>Reads the configuration files of Consul's agent, JSON or HCL.</summary>
internal static class AgentConfigFiles
{
    /// <summary>No agent's configuration is larger.</summary>
    private const int MaxBytes = 1024 * 1024;

    private static readonly JsonDocumentOptions Lenient = new() { CommentHandling = JsonCommentHandling.Skip, AllowTrailingCommas = true };

    /// <summary>All of them, in the order in which they were named; those of a folder in the order of their names.</summary>
    /// <exception cref="StartupException">A file cannot be read (66) or understood (65).</exception>
    public static JsonObject Read(IReadOnlyList<AgentFlags.Source> sources)
    {
        var all = new JsonObject();
        var format = sources.LastOrDefault(s => s.Flag == "config-format")?.Value ?? "";
        foreach (var (flag, value) in sources)
        {
            switch (flag)
            {
                case "hcl":
                    Merge(all, Parse("-hcl", value, isJson: false));
                    break;
                case "config-file" or "config-dir":
                    foreach (var file in FilesIn(value, format))
                        Merge(all, Parse(file, ReadFile(file), format == "json" || (format.Length == 0 && file.EndsWith(".json", StringComparison.Ordinal))));
                    break;
            }
        }

        return all;
    }

    private static void Merge(JsonObject all, JsonObject source)
    {
        foreach (var (name, value) in source)
            Put(all, name, value?.DeepClone());
    }

    /// <summary>Of some things there may be several: blocks of one name, or the same key in two files, are two of them.</summary>
    private static void Put(JsonObject target, string name, JsonNode? value)
    {
        var many = name is "service" or "check" ? name + "s" : name;
        if (value is JsonObject && many is "services" or "checks" or "upstreams" or "paths")
            value = new JsonArray(value);
        ConfigTree.Put(target, value is JsonArray ? many : name, value);
    }

    /// <summary>Either flag takes a file or a folder; in a folder only what ends like configuration counts.</summary>
    private static IEnumerable<string> FilesIn(string path, string format) => !Directory.Exists(path)
        ? [path]
        : Directory.EnumerateFiles(path)
            .Where(f => format.Length > 0 || f.EndsWith(".json", StringComparison.Ordinal) || f.EndsWith(".hcl", StringComparison.Ordinal))
            .Order(StringComparer.Ordinal);

    private static string ReadFile(string file)
    {
        try
        {
            return new FileInfo(file).Length <= MaxBytes
                ? File.ReadAllText(file)
                : throw new StartupException(ExitCode.BadFile, $"{file} is larger than {MaxBytes} bytes");
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            throw new StartupException(ExitCode.Usage, $"cannot read {file}: {e.Message.TrimEnd('.')}", e);
        }
    }

    /// <summary>An empty file says nothing, in either language.</summary>
    private static JsonObject Parse(string name, string text, bool isJson)
    {
        if (text.Length == 0)
            return [];
        try
        {
            if (!isJson)
                return HclParser.Parse(text, Put);
            return JsonNode.Parse(text, documentOptions: Lenient) as JsonObject ?? throw new FormatException(
                "the top-level value must be an object");
        }
        catch (Exception e) when (e is FormatException or JsonException or ArgumentException)
        {
            throw new StartupException(ExitCode.Usage, $"{name}: {e.Message.TrimEnd('.')}", e);
        }
    }
}
