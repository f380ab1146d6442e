namespace Konsul.Mesh.Model.Text.Patterns;

/// <summary>A part of a pattern that matches one character. Caches the results for ASCII and the last other one. Thread-safe.</summary>
internal sealed class CharacterClass
{
    public const int AsciiCount = 128;

    private readonly Func<int, bool> _contains;
    private readonly UInt128 _ascii;

    /// <summary>The last other character, shifted left, plus 1 if it matched.</summary>
    private int _last;

    public CharacterClass(Func<int, bool> contains)
    {
        _contains = contains;
        for (var c = 0; c < AsciiCount; c++)
        {
            _ascii |= contains(c) ? UInt128.One << c : 0;
        }
    }

    /// <summary>Its one ASCII member, or one spelling of its one ASCII letter; otherwise null.</summary>
    public char? OnlyAsciiMember()
    {
        var first = (char)(int)UInt128.TrailingZeroCount(_ascii);
        var count = (int)UInt128.PopCount(_ascii);
        var isOneLetter = count == 2 && char.IsAsciiLetterUpper(first) && Contains(char.ToLowerInvariant(first));
        return count == 1 || isOneLetter ? first : null;
    }

    public bool Contains(int c)
    {
        if (c < AsciiCount)
        {
            return ((_ascii >> c) & 1) != 0;
        }

        var last = _last;
        if (last >> 1 != c)
        {
            _last = last = (c << 1) | (_contains(c) ? 1 : 0);
        }

        return (last & 1) != 0;
    }
}
