using System.Buffers;
using System.Text;
using Konsul.Mesh.Http.Messages;

namespace Konsul.Mesh.Http.Hpack;

/// <summary>Looks up the static table index and the <see cref="FieldKind"/> of a field name.</summary>
internal static class FieldNames
{
    private const int SlotMask = 255;
    private static readonly SearchValues<byte> NameBytes =
        SearchValues.Create(Encoding.ASCII.GetBytes(HttpSyntax.TokenChars.ToLowerInvariant()));

    /// <summary>A hash table with linear probing.</summary>
    private static readonly (byte[]? Name, int Index, FieldKind Kind)[] Slots = CreateSlots();

    /// <param name="name">In lower case, and not empty.</param>
    /// <returns>The index is 0 for a name that is not in the static table.</returns>
    public static (int Index, FieldKind Kind) Find(ReadOnlySpan<byte> name)
    {
        ref var slot = ref SlotOf(Slots, name);
        return (slot.Index, slot.Kind);
    }

    /// <param name="name">As received.</param>
    public static FieldKind Classify(ReadOnlySpan<byte> name) =>
        name.IsEmpty ? FieldKind.Malformed
        : Find(name).Kind is not FieldKind.Regular and var kind ? kind
        : !name.ContainsAnyExcept(NameBytes) ? FieldKind.Regular
        : name[0] == ':' || name.ContainsAnyInRange((byte)'A', (byte)'Z') ? FieldKind.Malformed
        : FieldKind.InvalidName;

    private static ref (byte[]? Name, int Index, FieldKind Kind) SlotOf((byte[]? Name, int, FieldKind)[] slots, ReadOnlySpan<byte> name)
    {
        var at = ((name[0] * 31) + (name[^1] * 7) + (name.Length * 13)) & SlotMask;
        while (slots[at].Name is { } other && !name.SequenceEqual(other))
        {
            at = (at + 1) & SlotMask;
        }

        return ref slots[at];
    }

    private static (byte[]? Name, int Index, FieldKind Kind)[] CreateSlots()
    {
        var slots = new (byte[]? Name, int Index, FieldKind Kind)[SlotMask + 1];
        for (var index = HpackStaticTable.Fields.Length; index > 0; index--)
        {
            Add(HpackStaticTable.Fields[index - 1].Name, index);
        }

        foreach (var name in (ReadOnlySpan<string>)[":protocol", "te", "connection", "keep-alive", "proxy-connection", "upgrade"])
        {
            Add(name, 0);
        }

        return slots;

        void Add(string name, int index)
        {
            var bytes = Encoding.ASCII.GetBytes(name);
            SlotOf(slots, bytes) = (bytes, index, KindOf(name));
        }
    }

    private static FieldKind KindOf(string name) => name switch
    {
        ":method" => FieldKind.Method,
        ":scheme" => FieldKind.Scheme,
        ":path" => FieldKind.Path,
        ":authority" => FieldKind.Authority,
        ":protocol" => FieldKind.Protocol,
        ":status" => FieldKind.Status,
        "host" => FieldKind.Host,
        "cookie" => FieldKind.Cookie,
        "content-length" => FieldKind.ContentLength,
        "te" => FieldKind.Te,
        "connection" => FieldKind.Connection,
        _ => HttpSyntax.IsConnectionSpecific(name) ? FieldKind.HopByHop : FieldKind.Regular,
    };
}
