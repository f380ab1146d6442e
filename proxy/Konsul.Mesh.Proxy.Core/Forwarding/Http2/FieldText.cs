using System.Buffers;
using System.Text;
using Konsul.Mesh.Http.Messages;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.Primitives;

namespace Konsul.Mesh.Proxy.Core.Forwarding.Http2;

/// <summary>Converts between header dictionaries and the "name: value" lines in which HTTP/2 streams take headers and trailers.</summary>
internal static class FieldText
{
    private static readonly SearchValues<char> TokenChars = SearchValues.Create(HttpSyntax.TokenChars);
    private static readonly SearchValues<char> ControlChars =
        SearchValues.Create([.. Enumerable.Range(0, 0x20).Where(c => c != '\t').Select(c => (char)c), '\x7F']);

    /// <param name="lines">Already validated by the connection. An empty line ends them.</param>
    public static HeaderDictionary Parse(ReadOnlySpan<byte> lines)
    {
        var fields = new HeaderDictionary(lines.Count((byte)'\n'));
        while (lines.IndexOf((byte)'\r') is > 0 and var end)
        {
            var colon = lines.IndexOf((byte)':');
            var name = Encoding.Latin1.GetString(lines[..colon]);
            fields[name] = StringValues.Concat(fields[name], Encoding.Latin1.GetString(lines[(colon + 2)..end]));
            lines = lines[(end + 2)..];
        }

        return fields;
    }

    public static bool IsValid(string name, string? value) =>
        name.Length > 0 && !name.AsSpan().ContainsAnyExcept(TokenChars) && !value.AsSpan().ContainsAny(ControlChars);

    /// <exception cref="InvalidOperationException">A field is invalid.</exception>
    public static byte[] Head(int status, IHeaderDictionary headers)
    {
        var text = new StringBuilder("HTTP/1.1 ", 256).Append(status).Append(" \r\n");
        return Encoding.Latin1.GetBytes(Append(text, headers).Append("\r\n").ToString());
    }

    /// <exception cref="InvalidOperationException">A field is invalid.</exception>
    public static byte[] Trailers(IHeaderDictionary trailers) =>
        trailers.Count == 0 ? [] : Encoding.Latin1.GetBytes(Append(new StringBuilder(), trailers).ToString());

    private static StringBuilder Append(StringBuilder text, IHeaderDictionary fields)
    {
        foreach (var (name, values) in fields)
        {
            foreach (var value in values)
            {
                if (!IsValid(name, value))
                {
                    throw new InvalidOperationException($"Invalid character in response header {name}.");
                }

                text.Append(name).Append(": ").Append(value.AsSpan().Trim(" \t")).Append("\r\n");
            }
        }

        return text;
    }
}
