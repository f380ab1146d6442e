using System.Text;
using Konsul.Mesh.Http.Messages;

namespace Konsul.Mesh.Http.Http1;

/// <summary>Serializes the last chunk of a chunked body and its trailers (RFC 9112 section 7.1.2).</summary>
internal static class LastChunk
{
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
