using System.Globalization;
using Konsul.Mesh.Http.Hpack;
using Konsul.Mesh.Http.Messages;

namespace Konsul.Mesh.Http.Http2;

/// <summary>Encodes the headers and trailers of an HTTP/2 request (RFC 9113 section 8.3).</summary>
internal static class RequestHeaderBlock
{
    /// <param name="length">The body length; null if it is unknown or there are trailers.</param>
    /// <exception cref="HttpRequestException">The request cannot be serialized.</exception>
    public static HpackWriter Of(HttpRequestMessage request, long? length, bool isHttps = false)
    {
        var block = HpackWriter.Begin();
        if (request.Method == HttpMethod.Get || request.Method == HttpMethod.Post)
        {
            block.WriteKnown(request.Method == HttpMethod.Get ? HpackStaticTable.Get : HpackStaticTable.Post);
        }
        else
        {
            block.WriteKnown(HpackStaticTable.Get, request.Method.Method);
        }

        block.WriteKnown(request.RequestUri!.Scheme == Uri.UriSchemeHttps || isHttps ? HpackStaticTable.Https : HpackStaticTable.Http);
        var (options, own) = (request.GetSendOptions(), request.GetOwnFields());
        block.WriteKnown(HpackStaticTable.Path, options.Target is "*" ? "*" : HttpSyntax.TargetOf(request, options));
        var authority = options.Fields?.ValueOf("Host") ?? own?.ValueOf("Host") ?? request.RequestUri.Authority;
        block.WriteKnown(HpackStaticTable.Authority, authority);
        Write(block, options.Fields);
        Write(block, own);
        if (length is not null)
        {
            block.Write("content-length", length.Value.ToString(CultureInfo.InvariantCulture));
        }

        return block;
    }

    public static HpackWriter OfTrailers(IEnumerable<(string Name, string Value)> trailers)
    {
        var block = HpackWriter.Begin();
        foreach (var (name, value) in trailers)
        {
            HttpSyntax.ValidateValue(name, value);
            block.Write(name, value);
        }

        return block;
    }

    private static void Write(HpackWriter block, FieldList? fields)
    {
        foreach (var (name, value) in fields is null ? [] : fields.AsSpan())
        {
            if (!HttpSyntax.IsConnectionSpecific(name) && !HttpSyntax.IsSameName(name, "Host"))
            {
                HttpSyntax.ValidateValue(name, value);
                block.Write(name, value);
            }
        }
    }
}
