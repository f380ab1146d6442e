namespace Konsul.Mesh.Model;

/// <summary>
/// A service name with its namespace, as one string: <c>api</c> in the default namespace and <c>prod/api</c> in any other.
/// Tables, config entries and proxy resources are keyed by it, so data without namespaces is unchanged.
/// </summary>
public static class QualifiedName
{
    public const char Separator = '/';

    /// <param name="ns">Empty and "default" are the same.</param>
    /// <param name="name">The name within the namespace.</param>
    public static string Of(string ns, string name) => NamespacedKey.IsDefault(ns) ? name : $"{ns}{Separator}{name}";

    /// <summary>The namespace, never empty, and the name within it.</summary>
    public static (string Namespace, string Name) Split(string qualified) =>
        qualified.IndexOf(Separator, StringComparison.Ordinal) is > 0 and var at
            ? (qualified[..at], qualified[(at + 1)..])
            : (Names.DefaultNamespace, qualified);

    public static string NamespaceOf(string qualified) => Split(qualified).Namespace;

    public static string NameOf(string qualified) => Split(qualified).Name;

    /// <summary>The canonical form of NAME or NAMESPACE/NAME, where a bare NAME belongs to <paramref name="ns"/>.</summary>
    public static string Resolve(string ns, string reference) =>
        reference.Contains(Separator, StringComparison.Ordinal) ? Of(NamespaceOf(reference), NameOf(reference)) : Of(ns, reference);

    /// <summary>Null if <paramref name="reference"/> is a valid NAME or NAMESPACE/NAME, else the reason.</summary>
    public static string? Check(string? reference) =>
        reference is null || !reference.Contains(Separator, StringComparison.Ordinal) ? Names.CheckName(reference)
        : Names.CheckName(NamespaceOf(reference)) is { } reason ? $"has a namespace that {reason}"
        : Names.CheckName(NameOf(reference));
}
