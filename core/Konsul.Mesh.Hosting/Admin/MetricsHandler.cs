using System.IO.Compression;
using Konsul.Mesh.Telemetry.Metrics;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.Primitives;
using Microsoft.Net.Http.Headers;

namespace Konsul.Mesh.Hosting.Admin;

/// <summary>Serves <c>/metrics</c>, on the admin endpoint or on a server's API port. The page is sent as it is written.</summary>
public sealed class MetricsHandler(MetricRegistry registry)
{
    /// <summary>Level 1 has only fixed Huffman codes, which suit the digits of a page badly.</summary>
    private static readonly ZLibCompressionOptions Compression = new() { CompressionLevel = 2 };

    public async Task HandleAsync(HttpContext context)
    {
        var response = context.Response;
        var format = MetricsPage.Negotiate(context.Request.Headers.Accept.ToString());
        var isGzip = PrefersGzip(context.Request.Headers.AcceptEncoding);
        response.ContentType = MetricsPage.ContentTypeOf(format);
        response.Headers.Append(HeaderNames.Vary, "Accept, Accept-Encoding");
        if (isGzip)
        {
            response.Headers.ContentEncoding = "gzip";
        }

        if (HttpMethods.IsHead(context.Request.Method))
        {
            return;
        }

        // Until the response has started, its writer rents from the transport's pool, which may return empty blocks.
        await response.StartAsync(context.RequestAborted);
        await using var gzip = isGzip ? new GZipStream(response.Body, Compression, leaveOpen: true) : null;
        await MetricsPage.WriteAsync(registry, format, gzip ?? response.Body, context.RequestAborted);
    }

    /// <summary>Whether gzip has a weight above zero, and no lower than that of no coding (RFC 9110, section 12.5.3).</summary>
    private static bool PrefersGzip(StringValues acceptEncoding)
    {
        if (!StringWithQualityHeaderValue.TryParseStrictList(acceptEncoding, out var codings))
        {
            return false;
        }

        var gzip = WeightOf("gzip") ?? WeightOf("x-gzip") ?? WeightOf("*") ?? 0;
        var identity = WeightOf("identity") ?? WeightOf("*") ?? 0;
        return gzip > 0 && gzip >= identity;

        double? WeightOf(string name) => codings
            .Where(coding => coding.Value.Equals(name, StringComparison.OrdinalIgnoreCase))
            .Min(coding => (double?)(coding.Quality ?? 1));
    }
}
