namespace Konsul.Mesh.Model.Catalog;

/// <summary>
/// Service names and IDs in the default namespace may contain '/', so a stored name alone does not identify its namespace. Records carry
/// it in a separate member, which is null for the default namespace.
/// </summary>
public static class CatalogName
{
    private const string DefaultPrefix = Names.DefaultNamespace + "/";

    /// <summary>The namespace as records hold it: null for the default one.</summary>
    public static string? Marker(string? ns) => ns is null || NamespacedKey.IsDefault(ns) ? null : ns;

    /// <summary>A name or ID as it is stored. Empty stays empty.</summary>
    public static string Stored(string? ns, string name) => name.Length == 0 ? name : QualifiedName.Of(ns ?? "", name);

    /// <summary>The inverse of <see cref="Stored"/>.</summary>
    public static string Bare(string? ns, string stored) =>
        Marker(ns) is not null && stored.StartsWith($"{ns}{QualifiedName.Separator}", StringComparison.Ordinal)
            ? stored[(ns!.Length + 1)..]
            : stored;

    /// <summary>The stored ID of a check that is named after its instance: <paramref name="prefix"/> and the instance's bare ID.</summary>
    public static string CheckId(string? ns, string prefix, string serviceId) => Stored(ns, prefix + Bare(ns, serviceId));

    /// <summary>The unambiguous name for lookups and ACL checks: "a/b" in the default namespace is "default/a/b".</summary>
    public static string Qualify(string? ns, string name) =>
        Marker(ns) is null && name.Contains(QualifiedName.Separator, StringComparison.Ordinal) ? DefaultPrefix + name : Stored(ns, name);

    /// <summary>The stored form of a name from <see cref="Qualify"/>.</summary>
    public static string StoredOf(string qualified) =>
        qualified.StartsWith(DefaultPrefix, StringComparison.Ordinal) ? qualified[DefaultPrefix.Length..] : qualified;
}
