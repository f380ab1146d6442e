using System.Buffers;
using System.Numerics;
using System.Runtime.CompilerServices;
using System.Runtime.Intrinsics;
using System.Text;
using Konsul.Mesh.Http.Messages;

namespace Konsul.Mesh.Proxy.Core.Forwarding.FastPath;

/// <summary>Finds the ends of field names and values. Most are so short that setting up a general search takes longer than it.</summary>
internal static class FieldScanner
{
    public const int Width = 16;

    private static readonly SearchValues<byte> TokenBytes = SearchValues.Create(Encoding.ASCII.GetBytes(HttpSyntax.TokenChars));

    private static readonly SearchValues<byte> ControlBytes = SearchValues.Create([.. Enumerable.Sequence<byte>(0, 31, 1), 127]);

    private static readonly SearchValues<byte> UsualBytes =
        SearchValues.Create("-0123456789ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz"u8);

    /// <summary>The number of token characters at the start.</summary>
    /// <param name="isUnusual">Set if they have punctuation other than '-'.</param>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public static int CountToken(ReadOnlySpan<byte> text, ref bool isUnusual)
    {
        for (var rest = text; rest.Length >= Width; rest = rest[Width..])
        {
            var bytes = Vector128.Create(rest);
            var usual = IsInRange(ToLower(bytes), 'a', 'z') | IsInRange(bytes, '0', '9') | IsInRange(bytes, '-', '-');
            if (CountSet(usual) is < Width and var count)
            {
                return rest[count] == ':' ? text.Length - rest.Length + count : CountAnyToken(text, ref isUnusual);
            }
        }

        return CountAnyToken(text, ref isUnusual);
    }

    /// <summary>The number of bytes before the first control character. Those above 127 are opaque (RFC 9110 section 5.5).</summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public static int CountText(ReadOnlySpan<byte> text)
    {
        var ascii = CountVisible(text);
        if (ascii == text.Length || Ascii.IsValid(text[ascii]))
        {
            return ascii;
        }

        return text.IndexOfAny(ControlBytes) is >= 0 and var end ? end : text.Length;
    }

    /// <summary>The number of spaces and visible ASCII characters at the start.</summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private static int CountVisible(ReadOnlySpan<byte> text)
    {
        var rest = text;
        while (rest.Length >= 2 * Width)
        {
            var mask = IsVisible(rest).ExtractMostSignificantBits() | (IsVisible(rest[Width..]).ExtractMostSignificantBits() << Width);
            if (mask != uint.MaxValue)
            {
                return text.Length - rest.Length + BitOperations.TrailingZeroCount(~mask);
            }

            rest = rest[(2 * Width)..];
            while (rest.Length >= 4 * Width && AreAllVisible(rest[..(4 * Width)]))
            {
                rest = rest[(4 * Width)..];
            }
        }

        return rest.IndexOfAnyExceptInRange((byte)' ', (byte)'~') is >= 0 and var end ? text.Length - rest.Length + end : text.Length;
    }

    /// <summary>Among token characters, it maps only upper-case letters to other letters, digits or '-'.</summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public static Vector128<byte> ToLower(Vector128<byte> bytes) => bytes | Vector128.Create((byte)0x20);

    /// <summary>The number of matches at the start of a comparison's result.</summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public static int CountSet(Vector128<byte> matches) => BitOperations.TrailingZeroCount(~matches.ExtractMostSignificantBits());

    private static int CountAnyToken(ReadOnlySpan<byte> text, ref bool isUnusual)
    {
        var count = text.IndexOfAnyExcept(TokenBytes) is >= 0 and var end ? end : text.Length;
        isUnusual |= text[..count].ContainsAnyExcept(UsualBytes);
        return count;
    }

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private static bool AreAllVisible(ReadOnlySpan<byte> text) =>
        (IsVisible(text) & IsVisible(text[Width..]) & IsVisible(text[(2 * Width)..]) & IsVisible(text[(3 * Width)..]))
        .ExtractMostSignificantBits() == ushort.MaxValue;

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private static Vector128<byte> IsVisible(ReadOnlySpan<byte> text) => IsInRange(Vector128.Create(text), ' ', '~');

    /// <summary>Moves the range to the top of the signed bytes, where one comparison finds it.</summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private static Vector128<byte> IsInRange(Vector128<byte> bytes, char first, char last) => Vector128.GreaterThan(
        bytes.AsSByte() + Vector128.Create((sbyte)(sbyte.MaxValue - last)),
        Vector128.Create((sbyte)(sbyte.MaxValue - last + first - 1))).AsByte();
}
