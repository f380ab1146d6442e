namespace Konsul.Mesh.Http.Hpack;

/// <summary>A classified field, stored as the line <c>name: value\r\n</c> at <paramref name="Start"/> in its owner's buffer.</summary>
internal readonly record struct HpackField(int Start, int NameLength, int ValueLength, FieldKind Kind, ValueKind ValueKind)
{
    /// <summary>The colon, the space and the line end.</summary>
    public const int Punctuation = 4;

    public int LineLength => NameLength + ValueLength + Punctuation;
}
