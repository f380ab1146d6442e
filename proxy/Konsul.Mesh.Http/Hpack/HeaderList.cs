namespace Konsul.Mesh.Http.Hpack;

/// <summary>The fields of a decoded header block. One instance per thread: it is valid until the next <see cref="Begin"/> there.</summary>
internal sealed class HeaderList
{
    [ThreadStatic]
    private static HeaderList? _ofThread;
    private byte[] _text = new byte[4096];
    private HpackField[] _fields = new HpackField[32];
    private int _kept;
    private int _maxTextLength;

    /// <summary>The fields within the size limit.</summary>
    public ReadOnlySpan<HpackField> Fields => _fields.AsSpan(0, _kept);

    /// <summary>Bytes in the lines of <see cref="Fields"/>.</summary>
    public int TextLength { get; private set; }

    /// <summary>The number of fields, including those beyond the size limit.</summary>
    public int Count { get; private set; }

    /// <summary>Bytes in names and values, including those beyond the size limit.</summary>
    public long Size { get; private set; }

    public bool IsTruncated => _kept < Count;

    /// <param name="maxTextLength">Limits <see cref="TextLength"/>.</param>
    public static HeaderList Begin(int maxTextLength)
    {
        const int MaxRetained = 64 * 1024;
        if (_ofThread is not { _text.Length: <= MaxRetained } list)
        {
            _ofThread = list = new HeaderList();
        }

        (list._kept, list.TextLength, list.Count, list.Size, list._maxTextLength) = (0, 0, 0, 0, maxTextLength);
        return list;
    }

    public ReadOnlySpan<byte> LineOf(scoped in HpackField field) => _text.AsSpan(field.Start, field.LineLength);

    public ReadOnlySpan<byte> ValueOf(scoped in HpackField field) => _text.AsSpan(field.Start + field.NameLength + 2, field.ValueLength);

    /// <summary>Space for the next field's line, which <see cref="Commit"/> then adds.</summary>
    public Span<byte> GetSpan(int size)
    {
        if (_text.Length - TextLength < size)
        {
            Array.Resize(ref _text, Math.Max(_text.Length * 2, TextLength + size));
        }

        return _text.AsSpan(TextLength);
    }

    public void Add(in HpackField field, ReadOnlySpan<byte> line)
    {
        if (!IsTruncated)
        {
            line.CopyTo(GetSpan(line.Length));
        }

        Commit(field);
    }

    public void Commit(in HpackField field)
    {
        if (!IsTruncated && field.LineLength <= _maxTextLength - TextLength)
        {
            if (_kept == _fields.Length)
            {
                Array.Resize(ref _fields, _kept * 2);
            }

            _fields[_kept++] = field with { Start = TextLength };
            TextLength += field.LineLength;
        }

        Count++;
        Size += field.NameLength + field.ValueLength;
    }
}
