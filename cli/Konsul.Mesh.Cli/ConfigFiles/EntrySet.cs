using Konsul.Mesh.Model.Chains;
using Konsul.Mesh.Model.ConfigEntries;

namespace Konsul.Mesh.Cli.ConfigFiles;

/// <summary>Entries at hand: read from files, fetched from the server, or both.</summary>
internal sealed class EntrySet : IConfigEntrySet
{
    private readonly Dictionary<string, SortedDictionary<string, ConfigEntry>> _byKind = [];

    /// <summary>Built when it is first needed after a change.</summary>
    private ILookup<string, string>? _linkedFrom;

    public ConfigEntry? Find(string kind, string name) => _byKind.GetValueOrDefault(kind)?.GetValueOrDefault(name);

    public IEnumerable<ConfigEntry> OfKind(string kind) => _byKind.TryGetValue(kind, out var entries) ? entries.Values : [];

    public IEnumerable<string> LinkedFrom(string service)
    {
        _linkedFrom ??= _byKind.Keys.SelectMany(OfKind)
            .SelectMany(ConfigLinks.Of, (entry, target) => (Target: target, Source: entry.Name))
            .ToLookup(link => link.Target, link => link.Source);
        return _linkedFrom[service];
    }

    /// <summary>Adds or replaces an entry.</summary>
    public void Put(ConfigEntry entry)
    {
        if (!_byKind.TryGetValue(entry.Kind, out var entries))
            entries = _byKind[entry.Kind] = [];
        entries[entry.Name] = entry;
        _linkedFrom = null;
    }

    /// <summary>Reads files and refuses two entries with one key. With <paramref name="input"/>, "-" names that stream.</summary>
    public static IReadOnlyList<(ConfigDocument Document, ConfigEntry Entry)> ReadFiles(
        IEnumerable<string> paths, Action<string> skipped, string? ns = null, Stream? input = null)
    {
        var read = new List<(ConfigDocument, ConfigEntry)>();
        var seen = new Dictionary<(string, string), string>();
        var documents = ConfigFileReader.Find(paths, skipped).SelectMany(file => file == "-" && input is not null
            ? ConfigFileReader.Read(input, "standard input", skipped)
            : ConfigFileReader.Read(file, skipped));
        foreach (var document in documents)
        {
            var entry = document.Read(ns);
            if (!seen.TryAdd((entry.Kind, entry.Name), document.File))
            {
                throw document.Wrong("Name", $"{entry.Kind} \"{entry.Name}\" is already defined in {seen[(entry.Kind, entry.Name)]}");
            }

            read.Add((document, entry));
        }

        return read;
    }
}
