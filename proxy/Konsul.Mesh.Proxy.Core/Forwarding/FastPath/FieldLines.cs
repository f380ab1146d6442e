using System.Text;
using Microsoft.Extensions.Primitives;

namespace Konsul.Mesh.Proxy.Core.Forwarding.FastPath;

/// <summary>Enumerates <c>name: value</c> lines that are known to be valid, up to an empty line or the end.</summary>
internal ref struct FieldLines(ReadOnlySpan<byte> text, int start = 0)
{
    private readonly ReadOnlySpan<byte> _text = text;

    /// <summary>The offset of the current line.</summary>
    public int Start { get; private set; }

    /// <summary>The offset behind its line end.</summary>
    public int End { get; private set; } = start;

    public readonly ReadOnlySpan<byte> Line => _text[Start..End];

    public readonly ReadOnlySpan<byte> Name => Line[..Line.IndexOf((byte)':')];

    public readonly ReadOnlySpan<byte> Value => Line[(Name.Length + 2)..^2];

    /// <summary>The fields of a head, without its start line.</summary>
    public static FieldLines OfHead(ReadOnlySpan<byte> head) => new(head, head.IndexOf((byte)'\n') + 1);

    public bool MoveNext()
    {
        Start = End;
        End += _text[Start..].IndexOf((byte)'\n') + 1;
        return End - Start > 2;
    }

    /// <summary>Moves to the next line of that name.</summary>
    public bool MoveTo(string name)
    {
        while (MoveNext())
        {
            if (End - Start > name.Length && _text[Start + name.Length] == ':' && Ascii.EqualsIgnoreCase(Line[..name.Length], name))
            {
                return true;
            }
        }

        return false;
    }

    public StringValues Find(string name)
    {
        var values = StringValues.Empty;
        while (MoveTo(name))
        {
            values = StringValues.Concat(values, Encoding.Latin1.GetString(Value));
        }

        return values;
    }
}
