using System.Text;
using Konsul.Mesh.Http.Messages;

namespace Konsul.Mesh.Http.Http1;

/// <summary>Serializes the last chunk of a chunked body and its trailers (RFC 9112 section 7.1.2).</summary>
internal static class LastChunk
{
    /// <summary>Fields that <see cref="ResponseHead"/> has validated, as <c>name: value</c> lines.</summary>
    public static byte[] FieldLines(IReadOnlyList<HeaderField> fields)
    {
        var length = 0;
        for (var i = 0; i < fields.Count; i++)
        {
            length += fields[i].Name.Length + fields[i].Value.Length + 4;
        }

        var text = length == 0 ? [] : new byte[length];
        for (var (i, at) = (0, 0); i < fields.Count; i++)
        {
            foreach (var part in (ReadOnlySpan<string>)[fields[i].Name, ": ", fields[i].Value, "\r\n"])
            {
                at += Encoding.Latin1.GetBytes(part, text.AsSpan(at));
            }
        }

        return text;
    }

    public static byte[] Of(IEnumerable<(string Name, string Value)> trailers)
    {
        var text = new StringBuilder("0\r\n");
        foreach (var (name, value) in trailers)
        {
            if (!HttpSyntax.IsFraming(name) && HttpSyntax.IsValidValue(value))
            {
                text.Append(name).Append(": ").Append(value).Append("\r\n");
            }
        }

        return Encoding.Latin1.GetBytes(text.Append("\r\n").ToString());
    }
}
