using System.Globalization;
using System.Net;
using System.Text;
using Konsul.Mesh.Http.Messages;
using Konsul.Mesh.Proxy.Core.Forwarding.FastPath;

namespace Konsul.Mesh.Proxy.Core.Forwarding.Unframed;

/// <summary>Copies the head and the trailers of a response from their text form, as an HTTP/2 client would have received them.</summary>
internal static class ResponseHead
{
    private const int StatusAt = 9;
    private const int StatusLength = 3;

    /// <param name="to">Has its content.</param>
    public static void Read(ReadOnlySpan<byte> head, HttpResponseMessage to)
    {
        to.StatusCode = (HttpStatusCode)int.Parse(head.Slice(StatusAt, StatusLength), CultureInfo.InvariantCulture);
        for (var fields = FieldLines.OfHead(head); fields.MoveNext();)
        {
            var name = NameOf(fields.Name);
            var value = Encoding.Latin1.GetString(fields.Value);
            var isForwarded = name == "content-length" || !HttpSyntax.IsConnectionSpecific(name);
            if (isForwarded && !to.Headers.TryAddWithoutValidation(name, value))
            {
                to.Content.Headers.TryAddWithoutValidation(name, value);
            }
        }
    }

    public static void ReadTrailers(ReadOnlySpan<byte> trailers, HttpResponseMessage to)
    {
        for (var fields = new FieldLines(trailers); fields.MoveNext();)
        {
            to.TrailingHeaders.TryAddWithoutValidation(NameOf(fields.Name), Encoding.Latin1.GetString(fields.Value));
        }
    }

    private static string NameOf(ReadOnlySpan<byte> name) =>
        string.Create(name.Length, name, static (lower, name) => Ascii.ToLower(name, lower, out _));
}
