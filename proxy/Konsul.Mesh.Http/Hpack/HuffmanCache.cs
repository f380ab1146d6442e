using System.Runtime.Intrinsics;

namespace Konsul.Mesh.Http.Hpack;

/// <summary>
/// A connection's last long Huffman-coded value. Encoders keep credentials out of the dynamic table (RFC 7541 section 7.1.3), so a client
/// sends its whole token with every request. Holds at most 8 KiB, and nothing until two values in a row have had the same length.
/// </summary>
internal sealed class HuffmanCache
{
    private const int MinLength = 256;
    private const int MaxLength = 3 * 1024;

    /// <summary>The encoded value, then the decoded one.</summary>
    private byte[] _bytes = [];
    private int _encoded;
    private int _decoded;
    private int _lastLength;
    private ValueKind _kind;

    public static bool Accepts(ReadOnlySpan<byte> encoded) => encoded.Length is >= MinLength and <= MaxLength;

    public bool TryGet(ReadOnlySpan<byte> encoded, Span<byte> destination, out int length, out ValueKind kind)
    {
        (length, kind) = (_decoded, _kind);
        return encoded.Length == _encoded && FixedTimeEquals(encoded, _bytes) && _bytes.AsSpan(_encoded, _decoded).TryCopyTo(destination);
    }

    public void Offer(ReadOnlySpan<byte> encoded, ReadOnlySpan<byte> decoded, ValueKind kind)
    {
        if (encoded.Length != _lastLength)
        {
            _lastLength = encoded.Length;
            return;
        }

        (_encoded, _decoded, _kind) = (encoded.Length, decoded.Length, kind);
        _bytes = _bytes.Length < _encoded + _decoded ? new byte[_encoded + _decoded] : _bytes;
        encoded.CopyTo(_bytes);
        decoded.CopyTo(_bytes.AsSpan(_encoded));
    }

    /// <summary>Users who share a connection must not learn how much of another's token they have guessed.</summary>
    private static bool FixedTimeEquals(ReadOnlySpan<byte> value, ReadOnlySpan<byte> other)
    {
        var last = value.Length - Vector128<byte>.Count;
        var difference = Vector128.Create(value[last..]) ^ Vector128.Create(other[last..]);
        for (var at = 0; at < last; at += Vector128<byte>.Count)
        {
            difference |= Vector128.Create(value[at..]) ^ Vector128.Create(other[at..]);
        }

        return difference == Vector128<byte>.Zero;
    }
}
