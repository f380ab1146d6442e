using System.Text;

namespace Konsul.Mesh.Http.Hpack;

/// <summary>
/// Writes a header block that refers to no table but the static one, so that it fits any connection and the other end has nothing to keep. Reused on its thread:
/// what was written is good until the next one begins there.
/// </summary>
public sealed class HpackWriter
{
    [ThreadStatic]
    private static HpackWriter? _ofThread;
    private byte[] _bytes = new byte[4096];
    private int _count;

    public ReadOnlySpan<byte> Written => _bytes.AsSpan(0, _count);

    public static HpackWriter Begin()
    {
        const int MostKept = 64 * 1024;
        if (_ofThread is not { _bytes.Length: <= MostKept } writer)
        {
            _ofThread = writer = new HpackWriter();
        }

        writer._count = 0;
        return writer;
    }

    /// <param name="index">In the <see cref="HpackStaticTable"/>.</param>
    public void WriteKnown(int index) => Room(1)[0] = (byte)(0x80 | index);

    /// <param name="index">Of the name in the <see cref="HpackStaticTable"/>, below 15.</param>
    /// <param name="value">Any.</param>
    public void WriteKnown(int index, ReadOnlySpan<char> value)
    {
        Room(1)[0] = (byte)index;
        WriteText(value);
    }

    public void Write(string name, ReadOnlySpan<char> value)
    {
        Room(1)[0] = 0;
        WriteLength(name.Length);
        Ascii.ToLower(name, Room(name.Length), out _);
        WriteText(value);
    }

    private void WriteText(ReadOnlySpan<char> text)
    {
        WriteLength(text.Length);
        Encoding.Latin1.GetBytes(text, Room(text.Length));
    }

    /// <summary>In 7 bits and then by 7 (RFC 7541 section 5.1).</summary>
    private void WriteLength(int length)
    {
        const int Prefix = 0x7F;
        if (length < Prefix)
        {
            Room(1)[0] = (byte)length;
            return;
        }

        Room(1)[0] = Prefix;
        for (length -= Prefix; length >= 0x80; length >>= 7)
        {
            Room(1)[0] = (byte)(0x80 | length);
        }

        Room(1)[0] = (byte)length;
    }

    private Span<byte> Room(int size)
    {
        if (_bytes.Length - _count < size)
        {
            Array.Resize(ref _bytes, Math.Max(_bytes.Length * 2, _count + size));
        }

        _count += size;
        return _bytes.AsSpan(_count - size, size);
    }
}
