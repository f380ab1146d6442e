using System.Net;
using System.Net.Http.Headers;
using System.Text;
using Konsul.Mesh.Http.Messages;
using Konsul.Mesh.Proxy.Core.Forwarding.FastPath;

namespace Konsul.Mesh.Proxy.Core.Forwarding.Unframed;

/// <summary>Writes the head of a gRPC call in the text form that the engine would have made of its HEADERS frame.</summary>
internal static class RequestHead
{
    /// <summary>Whether it is a POST of gRPC content of unknown length that must use HTTP/2.</summary>
    public static bool IsGrpcCall(HttpRequestMessage request) =>
        request.Method == HttpMethod.Post && request.Version == HttpVersion.Version20
        && request.VersionPolicy != HttpVersionPolicy.RequestVersionOrLower
        && request.Content?.Headers is { } content && content.NonValidated.TryGetValues("Content-Type", out var type)
        && type.ToString().StartsWith("application/grpc", StringComparison.Ordinal) && content.ContentLength is null;

    /// <returns>False if the request has a field that <c>SocketsHttpHandler</c> would change or refuse.</returns>
    public static bool TryWrite(HttpRequestMessage request, MessageBuffer to)
    {
        var target = request.RequestUri!;
        var path = target.PathAndQuery;
        if (!IsPrintable(path))
        {
            return false;
        }

        to.Append("POST "u8);
        to.Advance(Encoding.ASCII.GetBytes(path, to.GetSpan(path.Length)));
        to.Append(" HTTP/1.1\r\n"u8);
        if (!TryWrite("host", target.Authority, to) || !TryWrite(request.Headers, to) || !TryWrite(request.Content!.Headers, to))
        {
            return false;
        }

        to.EndHead();
        return true;
    }

    private static bool TryWrite(HttpHeaders fields, MessageBuffer to)
    {
        foreach (var (name, values) in fields.NonValidated)
        {
            // The handler adds it to every request of unknown length, and leaves it out of HTTP/2.
            if (HttpSyntax.IsSameName(name, "Transfer-Encoding"))
            {
                continue;
            }

            var value = values.ToString();
            var isSpecial = HttpSyntax.IsSameName(name, "TE")
                ? value != "trailers"
                : HttpSyntax.IsConnectionSpecific(name) || HttpSyntax.IsSameName(name, "Host");
            if (isSpecial || !TryWrite(name, value, to))
            {
                return false;
            }
        }

        return true;
    }

    private static bool TryWrite(string name, string value, MessageBuffer to)
    {
        if (!IsPrintable(value))
        {
            return false;
        }

        Ascii.ToLower(name, to.GetSpan(name.Length), out var length);
        to.Advance(length);
        to.Append(": "u8);
        to.Advance(Encoding.ASCII.GetBytes(value, to.GetSpan(value.Length)));
        to.Append("\r\n"u8);
        return true;
    }

    private static bool IsPrintable(string text) => !text.AsSpan().ContainsAnyExceptInRange(' ', '~');
}
