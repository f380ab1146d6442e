using System.Globalization;
using System.Text.Json.Nodes;
using Konsul.Mesh.Model.ConfigEntries;
using Konsul.Mesh.Model.ConfigFiles;
using Konsul.Mesh.Model.Text;

namespace Konsul.Mesh.Cli.ConfigFiles;

/// <summary>One config entry or Kubernetes resource in a file.</summary>
/// <param name="file">The file's name in messages.</param>
/// <param name="invisible">Those of the whole file.</param>
internal sealed class ConfigDocument(string file, InvisibleCharacters invisible, ConfigNode node)
{
    public string File => file;

    public bool IsEntry => !ControllerResources.Includes(node);

    public JsonObject? Json => node.ToJson((json, key, value) => json[key] = value) as JsonObject;

    private EntryDocument Entry => field ??= new EntryDocument(KubernetesResources.ToEntry(node));

    /// <param name="ns">The namespace of an entry that names none; null for the default one.</param>
    /// <exception cref="CliException">Names the file and the line.</exception>
    public ConfigEntry Read(string? ns = null)
    {
        try
        {
            return node.Members?.All(m => !m.Name.Equals("kind", StringComparison.OrdinalIgnoreCase)) == true
                ? throw new ConfigFileException(node.Line, "not a config entry: Kind is missing")
                : Entry.Read(ns ?? "");
        }
        catch (ConfigFileException e)
        {
            throw Error(e);
        }
    }

    /// <summary>Checks a resource that is not an entry; false if it belongs to another controller.</summary>
    /// <exception cref="CliException">Names the file and the line.</exception>
    public bool ValidateResource(Action<string> skipped)
    {
        try
        {
            return ControllerResources.Validate(node, (line, message) => skipped($"{file}:{line}: {message}"));
        }
        catch (ConfigFileException e)
        {
            throw Error(e);
        }
    }

    public CliException Wrong(string path, string message) => Error(file, Entry.LineOf(path), message);

    public static CliException Error(string file, int line, string message) =>
        new(CliExit.BadFile, string.Create(CultureInfo.InvariantCulture, $"{file}:{line}: {message}"));

    private CliException Error(ConfigFileException e) => Error(file, e.Line, e.Reason + invisible.Hint(e.Line));
}
