using System.Globalization;
using System.Net.Http.Headers;
using Konsul.Mesh.Http.Hpack;
using Konsul.Mesh.Http.Messages;

namespace Konsul.Mesh.Http.Http2;

/// <summary>Encodes the headers and trailers of an HTTP/2 request (RFC 9113 section 8.3).</summary>
internal static class RequestHeaderBlock
{
    /// <param name="request">What to send.</param>
    /// <param name="length">Of the body; null when it is not known, or there are trailers.</param>
    /// <exception cref="HttpRequestException">It cannot be written as it is.</exception>
    public static HpackWriter Of(HttpRequestMessage request, long? length)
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

        block.WriteKnown(request.RequestUri!.Scheme == Uri.UriSchemeHttps ? HpackStaticTable.Https : HpackStaticTable.Http);
        block.WriteKnown(HpackStaticTable.Path, request.GetTarget() is "*" ? "*" : HttpSyntax.TargetOf(request));
        var authority = request.Headers.NonValidated.TryGetValues("Host", out var host) ? host.ToString() : request.RequestUri.Authority;
        block.WriteKnown(HpackStaticTable.Authority, authority);
        Write(block, request.Headers);
        if (request.Content is not null)
        {
            Write(block, request.Content.Headers);
        }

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

    private static void Write(HpackWriter block, HttpHeaders headers)
    {
        foreach (var (name, values) in headers.NonValidated)
        {
            if (HttpSyntax.IsConnectionSpecific(name) || name.Equals("Host", StringComparison.OrdinalIgnoreCase))
            {
                continue;
            }

            if (values.Count > 1 && name.Equals("Cookie", StringComparison.OrdinalIgnoreCase))
            {
                block.Write(name, string.Join("; ", values));
                continue;
            }

            foreach (var value in values)
            {
                HttpSyntax.ValidateValue(name, value);
                block.Write(name, value);
            }
        }
    }
}
