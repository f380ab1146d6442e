using Konsul.Mesh.Model;

namespace Konsul.Mesh.State.Usage;

/// <summary>What a record's size is charged to.</summary>
/// <param name="Name">A service, node, peer or prefix of keys. Empty for the records of the kind that belong to none.</param>
public readonly record struct Consumer(RecordKind Kind, string Name = "")
{
    private const string SidecarSuffix = "-sidecar-proxy";

    public static Consumer PastValues { get; } = new(RecordKind.History, "past values");

    public static Consumer Tombstones { get; } = new(RecordKind.History, "deleted keys");

    public static Consumer Revisions { get; } = new(RecordKind.History, "config revisions");

    internal static IComparer<Consumer> Order { get; } = Comparer<Consumer>.Create(static (a, b) =>
        a.Kind == b.Kind ? string.CompareOrdinal(a.Name, b.Name) : a.Kind - b.Kind);

    /// <summary>The first segment of the key's path, as a namespaced prefix.</summary>
    public static Consumer OfKey(string key)
    {
        var head = NamespacedKey.HeadLength(key);
        var prefix = key[..Math.Max(head, key.IndexOf('/', head) + 1)];
        var kind = NamespacedKey.IsSecret(key) ? RecordKind.Secrets : NamespacedKey.IsReserved(key) ? RecordKind.System : RecordKind.Keys;
        return new(kind, prefix);
    }

    /// <summary>A service is charged for its sidecars too.</summary>
    public static Consumer OfService(string name) =>
        new(RecordKind.Services, name.EndsWith(SidecarSuffix, StringComparison.Ordinal) ? name[..^SidecarSuffix.Length] : name);
}
