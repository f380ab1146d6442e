using System.Buffers;
using System.Globalization;
using Konsul.Mesh.Http.Messages;

namespace Konsul.Mesh.Http.Http2;

/// <summary>
/// The decoded headers or trailers of an HTTP/2 response. Fields that are ambiguous or invalid in HTTP/1.1 are rejected (RFC 9113 section
/// 8.2).
/// </summary>
internal sealed class ResponseHeaderBlock
{
    private static readonly SearchValues<char> NameChars = SearchValues.Create(
        [.. HttpSyntax.TokenChars.Where(c => !char.IsAsciiLetterUpper(c))]);

    /// <summary>Control characters but for the tab (RFC 9110 section 5.5).</summary>
    private static readonly SearchValues<char> NoValueChars = SearchValues.Create([.. Enumerable.Range(0, 0x20).Append(0x7F).Where(c => c != '\t').Select(c => (char)c)]);

    private ResponseHeaderBlock(int status, HeaderField[] fields, long length) => (Status, Fields, Length) = (status, fields, length);

    /// <summary>0 for trailers.</summary>
    public int Status { get; }

    /// <summary>Without those that are about one connection.</summary>
    public HeaderField[] Fields { get; }

    /// <summary>Content-Length, or -1.</summary>
    public long Length { get; }

    /// <exception cref="HttpIOException">It is malformed.</exception>
    public static ResponseHeaderBlock Read(List<HeaderField> fields, bool isTrailer)
    {
        var status = isTrailer ? 0 : StatusOf(fields);
        var passed = new HeaderField[fields.Count - (isTrailer ? 0 : 1)];
        var count = 0;
        var length = -1L;
        for (var i = isTrailer ? 0 : 1; i < fields.Count; i++)
        {
            var (name, value) = fields[i];
            if (name.Length == 0 || name.AsSpan().ContainsAnyExcept(NameChars) || value.AsSpan().ContainsAny(NoValueChars))
            {
                throw ResponseErrors.Invalid("Invalid character in a response header.");
            }

            if (name == "content-length")
            {
                if (isTrailer || !TakeLength(value, ref length))
                {
                    continue;
                }
            }
            else if (HttpSyntax.IsConnectionSpecific(name))
            {
                continue;
            }

            passed[count++] = new HeaderField(name, value.Trim(' '));
        }

        return new ResponseHeaderBlock(status, count == passed.Length ? passed : passed[..count], length);
    }

    private static int StatusOf(List<HeaderField> fields)
    {
        // Whatever else begins with a colon has a character that a name must not have.
        var status = fields.Count > 0 && fields[0].Name == ":status" && fields[0].Value.Length == 3
            && int.TryParse(fields[0].Value, NumberStyles.None, CultureInfo.InvariantCulture, out var number) ? number : 0;
        return status is < 100 or 101 ? throw ResponseErrors.Invalid("Missing or invalid :status.") : status;
    }

    /// <returns>False when the same length was named before.</returns>
    private static bool TakeLength(string value, ref long length)
    {
        if (!long.TryParse(value, NumberStyles.None, CultureInfo.InvariantCulture, out var number) || (length >= 0 && length != number))
        {
            throw ResponseErrors.Invalid("Invalid or conflicting Content-Length.");
        }

        var isFirst = length < 0;
        length = number;
        return isFirst;
    }
}
