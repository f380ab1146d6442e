using System.Runtime.Versioning;

namespace Konsul.Mesh.Kubernetes.Cni;

/// <summary>
/// Chains the plugin to a node's network configuration. A runtime uses the first file by name. If that is a list, it gets our entry. If it
/// configures a single plugin, it stays as it is, and a list made from it is put just ahead of it.
/// </summary>
/// <param name="socket">The daemon's, for our entry.</param>
[SupportedOSPlatform("linux")]
internal sealed class ConfigDirectory(string directory, string socket)
{
    private const string ListExtension = ".conflist";

    /// <summary>A hyphen sorts before the dot of the original's extension.</summary>
    private const string CopySuffix = $"-with-{ConfigList.PluginType}{ListExtension}";

    /// <param name="prepare">Given the other plugins' types, makes sure that the runtime can run ours. It precedes any write.</param>
    /// <returns>The name of the file that was written; null if the plugin was chained already.</returns>
    /// <exception cref="CniException">There is nothing valid to chain to.</exception>
    public string? Chain(Action<IEnumerable<string>> prepare)
    {
        var primary = Files().FirstOrDefault(file => !IsCopy(file));
        var target = primary is null || IsList(primary) ? primary : Path.ChangeExtension(primary, null) + CopySuffix;
        foreach (var outdated in Files().Where(file => IsCopy(file) && file != target))
            File.Delete(outdated);

        // A file of our own would make the node look ready before it has a network.
        if (primary is null || target is null)
            throw new CniException("the node has no network configuration yet; if its pods do start, cni.confDir is wrong");

        var original = File.ReadAllBytes(primary);
        var list = Parse(primary, original);
        prepare(list.OtherPlugins);
        var chained = list.WithPlugin(socket);
        if (File.Exists(target) && HasContent(target, chained))
            return null;

        Write(target, chained, primary, original);
        return Path.GetFileName(target);
    }

    /// <summary>Removes the plugin from every file, since one that it was chained to may no longer be the first.</summary>
    /// <returns>False if a file still names the plugin.</returns>
    public bool Unchain()
    {
        foreach (var file in Files().Where(IsCopy))
            File.Delete(file);
        foreach (var file in Files().Where(file => IsList(file) && NamesPlugin(file)))
        {
            var original = File.ReadAllBytes(file);
            Write(file, Parse(file, original).WithoutPlugin(), file, original);
        }

        return !Files().Where(IsList).Any(NamesPlugin);
    }

    private static bool IsList(string file) => Path.GetExtension(file) == ListExtension;

    private static bool IsCopy(string file) => file.EndsWith(CopySuffix, StringComparison.Ordinal);

    private static bool HasContent(string file, byte[] content) => File.ReadAllBytes(file).AsSpan().SequenceEqual(content);

    /// <summary>A link to a file outside the mounted directory cannot be read, and so was never chained.</summary>
    private static bool NamesPlugin(string file) =>
        File.Exists(Resolve(file)) && File.ReadAllText(file).Contains($"\"{ConfigList.PluginType}\"", StringComparison.Ordinal);

    private static string Resolve(string file) =>
        new FileInfo(file) is { LinkTarget: not null } link ? link.ResolveLinkTarget(returnFinalTarget: true)!.FullName : file;

    private static ConfigList Parse(string file, byte[] text)
    {
        try
        {
            return IsList(file) ? new ConfigList(text) : ConfigList.Wrap(text);
        }
        catch (CniException e)
        {
            throw new CniException($"cannot chain to {Path.GetFileName(file)}: {e.Message}");
        }
    }

    /// <summary>Gives way if the primary plugin has rewritten its file meanwhile. The mode may guard a credential, so it stays.</summary>
    private static void Write(string target, byte[] content, string source, byte[] sourceContent) =>
        NodeFiles.Replace(Resolve(target), content, File.GetUnixFileMode(source), () => HasContent(source, sourceContent));

    private List<string> Files() =>
    [
        .. Directory.EnumerateFiles(directory)
            .Where(file => Path.GetExtension(file) is ListExtension or ".conf" or ".json")
            .Order(StringComparer.Ordinal),
    ];
}
