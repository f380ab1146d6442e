using System.Text.RegularExpressions;

namespace Konsul.Mesh.Model.Text.Patterns;

/// <summary>A part of a pattern that matches one character. .NET decides what it contains, so both engines agree. Thread-safe.</summary>
internal sealed class CharacterClass
{
    private readonly Regex? _regex;
    private readonly char _literal;
    private readonly UInt128 _ascii;

    /// <summary>The last other character, shifted left, plus 1 if it matched.</summary>
    private int _last;

    public CharacterClass(string source, RegexOptions options)
    {
        if (source is [not '.' and var literal] && !options.HasFlag(RegexOptions.IgnoreCase))
        {
            _literal = literal;
            return;
        }

        _regex = new Regex(source is [not '.'] ? Regex.Escape(source) : source, options | RegexOptions.CultureInvariant);
        for (var c = '\0'; char.IsAscii(c); c++)
        {
            _ascii |= _regex.IsMatch([c]) ? UInt128.One << c : 0;
        }
    }

    public bool Contains(char c)
    {
        if (_regex is null)
        {
            return c == _literal;
        }

        if (char.IsAscii(c))
        {
            return ((_ascii >> c) & 1) != 0;
        }

        var last = _last;
        if (last >> 1 != c)
        {
            _last = last = (c << 1) | (_regex.IsMatch([c]) ? 1 : 0);
        }

        return (last & 1) != 0;
    }
}
