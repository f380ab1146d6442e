using System.Security.Cryptography;
using Konsul.Mesh.Model.Catalog;
using Konsul.Mesh.Model.ConfigEntries;
using Konsul.Mesh.Model.ConfigFiles;

namespace Konsul.Mesh.Kubernetes.Resources;

/// <summary>A config entry's kind and qualified name.</summary>
internal readonly record struct EntryKey(string Kind, string Name)
{
    public static EntryKey Defaults(string service) => new(ServiceDefaults.KindWord, service);

    public static EntryKey Router(string service) => new(ServiceRouter.KindWord, service);

    public static EntryKey Splitter(string service) => new(ServiceSplitter.KindWord, service);

    public override string ToString() => $"{Kind} {Name}";
}

/// <summary>A stored or desired config entry. Its Meta records who owns it, so resources need no finalizers.</summary>
internal sealed class ManagedEntry(ConfigEntry entry)
{
    /// <summary>The datacenter whose controller owns the entry.</summary>
    public const string DatacenterKey = "konsul.io/datacenter";

    /// <summary>On a router made from routes: their digests, or "*" if there are too many.</summary>
    public const string RoutesKey = "konsul.io/routes";

    public ConfigEntry Entry => entry;

    public EntryKey Key { get; } = new(entry.Kind, entry.Name);

    public string? Datacenter { get; } = entry.Meta.GetValueOrDefault(DatacenterKey);

    public string? Resource { get; } = entry.Meta.GetValueOrDefault(KubernetesCatalog.ResourceKey);

    public string? Routes { get; } = entry.Meta.GetValueOrDefault(RoutesKey);

    /// <summary>Equal for entries with the same content.</summary>
    public string Digest => field ??= Convert.ToBase64String(SHA256.HashData(EntryContent.Of(entry)));

    public static ManagedEntry Owned(ConfigEntry entry, string datacenter, ParsedResource? resource = null)
    {
        var meta = entry.Meta.SetItem(DatacenterKey, datacenter);
        return new(entry with { Meta = resource is null ? meta : meta.SetItem(KubernetesCatalog.ResourceKey, resource.Name) });
    }
}
