using Konsul.Mesh.Model.ConfigEntries;

namespace Konsul.Mesh.Model.Chains;

/// <summary>Which services an entry leads to.</summary>
public static class ConfigLinks
{
    /// <summary>The kinds that can route to other services.</summary>
    internal static readonly string[] Kinds = [ServiceRouter.KindWord, ServiceSplitter.KindWord, ServiceResolver.KindWord];

    /// <summary>The distinct other services referenced; empty for other kinds.</summary>
    public static IEnumerable<string> Of(ConfigEntry entry) => Kinds.Contains(entry.Kind)
        ? EntryNamespaces.References(entry).OfType<string>().Where(s => s.Length > 0 && s != entry.Name).Distinct()
        : [];

    /// <summary>Whether a service's splitters and resolvers lead out of its namespace.</summary>
    public static bool LeaveNamespace(IConfigEntrySet entries, string service)
    {
        var (seen, open) = (new HashSet<string> { service }, new Stack<string>([service]));
        while (open.TryPop(out var next))
        {
            if (QualifiedName.NamespaceOf(next) != QualifiedName.NamespaceOf(service))
                return true;
            ConfigEntry?[] own = [entries.Splitter(next), entries.Resolver(next)];
            foreach (var link in own.OfType<ConfigEntry>().SelectMany(Of).Where(seen.Add))
                open.Push(link);
        }

        return false;
    }
}
