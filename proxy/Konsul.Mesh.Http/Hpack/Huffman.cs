using System.Buffers;
using Konsul.Mesh.Http.Frames;

namespace Konsul.Mesh.Http.Hpack;

/// <summary>
/// Decodes strings of HPACK (RFC 7541 section 5.2). Its code is canonical: codes of one length follow each other in the order of their symbols, and
/// longer ones go on where shorter ones end. So the lengths say everything.
/// </summary>
internal static class Huffman
{
    private const int Longest = 30;
    private const int EndOfString = 256;

    /// <summary>Bits of the code of each symbol (RFC 7541 appendix B).</summary>
    private static ReadOnlySpan<byte> Lengths =>
    [
        13, 23, 28, 28, 28, 28, 28, 28, 28, 24, 30, 28, 28, 30, 28, 28, 28, 28, 28, 28, 28, 28, 30, 28, 28, 28, 28, 28, 28, 28, 28, 28,
        6, 10, 10, 12, 13, 6, 8, 11, 10, 10, 8, 11, 8, 6, 6, 6, 5, 5, 5, 6, 6, 6, 6, 6, 6, 6, 7, 8, 15, 6, 12, 10,
        13, 6, 7, 7, 7, 7, 7, 7, 7, 7, 7, 7, 7, 7, 7, 7, 7, 7, 7, 7, 7, 7, 7, 7, 8, 7, 8, 13, 19, 13, 14, 6,
        15, 5, 6, 5, 6, 5, 6, 6, 6, 5, 7, 7, 6, 6, 6, 5, 6, 7, 6, 5, 5, 6, 7, 7, 7, 7, 7, 15, 11, 14, 13, 28,
        20, 22, 20, 20, 22, 22, 22, 23, 22, 23, 23, 23, 23, 23, 24, 23, 24, 24, 22, 23, 24, 23, 23, 23, 23, 21, 22, 23, 22, 23, 23, 24,
        22, 21, 20, 22, 22, 23, 23, 21, 23, 22, 22, 24, 21, 22, 23, 23, 21, 21, 22, 21, 23, 22, 23, 23, 20, 22, 22, 22, 23, 22, 22, 23,
        26, 26, 20, 19, 22, 23, 22, 25, 26, 26, 26, 27, 27, 26, 24, 25, 19, 21, 26, 27, 27, 26, 27, 24, 21, 21, 26, 26, 28, 27, 27, 27,
        20, 24, 20, 21, 22, 21, 21, 23, 22, 22, 25, 25, 24, 24, 26, 23, 26, 27, 26, 26, 27, 27, 27, 27, 27, 28, 27, 27, 27, 27, 27, 26,
        30,
    ];

    /// <summary>Symbols in the order of their codes.</summary>
    private static readonly ushort[] Symbols = [.. Enumerable.Range(0, Lengths.Length).OrderBy(s => Lengths[s]).Select(s => (ushort)s)];

    /// <summary>For each length in use: where its codes end, as the first <see cref="Longest"/> bits, and what to add to a code for its place in <see cref="Symbols"/>.</summary>
    private static readonly (int Length, uint End, int Offset)[] Steps = [.. MakeSteps()];

    /// <exception cref="Http2Exception">It is no valid code.</exception>
    public static string Decode(ReadOnlySpan<byte> bytes)
    {
        const int ShortestCode = 5;
        var most = (bytes.Length * 8 / ShortestCode) + 1;
        var rented = most > 512 ? ArrayPool<char>.Shared.Rent(most) : null;
        var chars = rented ?? stackalloc char[512];
        var text = new string(chars[..Decode(bytes, chars)]);
        if (rented is not null)
        {
            ArrayPool<char>.Shared.Return(rented);
        }

        return text;
    }

    private static int Decode(ReadOnlySpan<byte> bytes, Span<char> chars)
    {
        var (count, next, bits, left) = (0, 0, 0UL, 0);
        while (true)
        {
            for (; left < Longest && next < bytes.Length; left += 8)
            {
                bits = (bits << 8) | bytes[next++];
            }

            // What is missing at the end counts as ones, and so does the padding: less than a byte of them is no symbol.
            var window = left >= Longest ? bits >> (left - Longest) : (bits << (Longest - left)) | ((1UL << (Longest - left)) - 1);
            var ahead = (uint)window & ((1U << Longest) - 1);
            if (left < 8 && ahead == (1U << Longest) - 1)
            {
                return count;
            }

            var step = 0;
            while (ahead >= Steps[step].End)
            {
                step++;
            }

            var (length, _, offset) = Steps[step];
            var symbol = Symbols[(int)(ahead >> (Longest - length)) + offset];
            if (length > left || symbol == EndOfString)
            {
                throw new Http2Exception(Http2ErrorCode.Compression, "Invalid Huffman code in HPACK string.");
            }

            left -= length;
            chars[count++] = (char)symbol;
        }
    }

    private static IEnumerable<(int Length, uint End, int Offset)> MakeSteps()
    {
        var (code, place, last) = (0U, 0, 0);
        foreach (var group in Symbols.GroupBy(s => (int)Lengths[s]))
        {
            code <<= group.Key - last;
            var offset = place - (int)code;
            code += (uint)group.Count();
            (place, last) = (place + group.Count(), group.Key);
            yield return (group.Key, code << (Longest - group.Key), offset);
        }
    }
}
