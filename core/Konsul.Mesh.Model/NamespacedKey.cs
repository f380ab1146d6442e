namespace Konsul.Mesh.Model;

/// <summary>
/// Encodes all namespaces in one sorted table. Names in <see cref="Names.DefaultNamespace"/> are unchanged; others get a prefix that no
/// plain name can have. Each namespace is thus one key range, and a prefix query cannot leave it.
/// </summary>
public static class NamespacedKey
{
    /// <summary>Starts the namespaces in which servers keep records of their own.</summary>
    public const string ReservedPrefix = "konsul.reserved.";

    /// <summary>The namespace of the servers' records that are not secret.</summary>
    public const string System = ReservedPrefix + "system";

    /// <summary>Holds encrypted secrets. Its keys have no history, so that a destroyed value leaves the state.</summary>
    public const string Secrets = "\0" + ReservedPrefix + "secrets\0";

    /// <summary>Holds the tombstones of deregistered instances. Only its keys are reserved; services may use the name.</summary>
    public const string Internal = "konsul-internal";

    private const char Mark = '\0';

    /// <summary>The first key that belongs to the default namespace, in ordinal order.</summary>
    private const string FirstPlain = "\u0001";

    /// <param name="ns">"" and "default" are the same.</param>
    /// <param name="name">A name, or the start of one.</param>
    public static string Of(string ns, string name) => IsDefault(ns) ? name : $"{Mark}{ns}{Mark}{name}";

    /// <summary>Why a client may not name this namespace; null if it may.</summary>
    public static string? CheckNamespace(string ns) =>
        Names.CheckName(ns) ?? (ns.StartsWith(ReservedPrefix, StringComparison.Ordinal) ? "is reserved" : null);

    /// <summary>Whether only servers may use this key or prefix.</summary>
    public static bool IsReserved(string key) => key is [Mark, ..]
        && (key.StartsWith("\0" + ReservedPrefix, StringComparison.Ordinal)
            || key.StartsWith("\0" + Internal + "\0", StringComparison.Ordinal)
            || key.IndexOf(Mark, 1) < 0);

    public static bool IsSecret(string? key) => key?.StartsWith(Secrets, StringComparison.Ordinal) == true;

    public static bool IsDefault(string ns) => ns.Length == 0 || ns == Names.DefaultNamespace;

    /// <summary>The namespace of a key, "" for the default one, and the name in it.</summary>
    public static (string Namespace, string Name) Split(string key)
    {
        var head = HeadLength(key);
        return head == 0 ? ("", key) : (key[1..(head - 1)], key[head..]);
    }

    /// <summary>The length of the key's namespace prefix.</summary>
    public static int HeadLength(string key)
    {
        if (key.Length == 0 || key[0] != Mark)
        {
            return 0;
        }

        var end = key.IndexOf(Mark, 1);
        return end < 0 ? key.Length : end + 1;
    }

    /// <summary>Whether a key or prefix lies within a single namespace. Required for all reads and writes.</summary>
    public static bool IsWhole(string key)
    {
        if (key.Length == 0 || key[0] != Mark)
        {
            return true;
        }

        var end = key.IndexOf(Mark, 1);
        return end > 0 && Names.CheckName(key[1..end]) is null && key[1..end] != Names.DefaultNamespace;
    }

    /// <summary>Where the range of a prefix begins. The empty prefix is that of the default namespace alone.</summary>
    public static string Start(string prefix) => prefix.Length == 0 ? FirstPlain : prefix;

    /// <summary>Whether a key starts with the prefix and is of its namespace.</summary>
    public static bool IsUnder(string key, string prefix) =>
        prefix.Length == 0 ? HeadLength(key) == 0 : key.StartsWith(prefix, StringComparison.Ordinal);
}
