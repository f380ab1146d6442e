using Konsul.Mesh.Api.Errors;
using Konsul.Mesh.Model;
using Konsul.Mesh.Model.Kv;
using Konsul.Mesh.State;
using Konsul.Mesh.State.Kv;

namespace Konsul.Mesh.Api.Replication;

/// <summary>
/// Where global keys are stored. In the primary datacenter they are ordinary keys with a mark. A secondary keeps its copies apart from
/// its own keys, in a reserved namespace for each real one. All keys here include their namespace.
/// </summary>
public static class GlobalKeys
{
    private const string Copies = NamespacedKey.ReservedPrefix + "copy.";

    /// <summary>The start of every mark's key.</summary>
    public static string Marks { get; } = NamespacedKey.Of(NamespacedKey.ReservedPrefix + "global", "");

    /// <exception cref="ApiException">400: the namespace is too long to have a reserved one.</exception>
    public static KvSet Mark(string key) => NamespacedKey.IsWhole(CopyOf(key))
        ? new KvSet { Key = Marks + key }
        : throw ApiException.BadRequest($"The namespace of a global key may have at most {Names.MaxNameLength - Copies.Length} characters");

    public static IEnumerable<string> Marked(StateView view) => view.Kv.Keys(Marks);

    /// <summary>Also maps a prefix.</summary>
    public static string CopyOf(string key)
    {
        var (ns, name) = NamespacedKey.Split(key);
        return NamespacedKey.Of(Copies + (ns.Length > 0 ? ns : Names.DefaultNamespace), name);
    }

    /// <summary>The reverse of <see cref="CopyOf"/>; any other key is returned as it is.</summary>
    public static string Original(string key) =>
        NamespacedKey.Split(key) is var (ns, name) && ns.StartsWith(Copies, StringComparison.Ordinal)
        ? NamespacedKey.Of(ns[Copies.Length..], name)
        : key;

    public static KvEntry Original(KvEntry entry) => entry.Namespace.StartsWith(Copies, StringComparison.Ordinal)
        ? entry with { Namespace = entry.Namespace[Copies.Length..] is var ns && NamespacedKey.IsDefault(ns) ? "" : ns }
        : entry;

    /// <summary>Every copy, under its original key.</summary>
    public static IEnumerable<(string Key, KvEntry Entry)> AllCopies(StateView view) =>
        view.Kv.ListNamespaces(Copies).Select(Original).Select(entry => (NamespacedKey.Of(entry.Namespace, entry.Key), entry));
}
