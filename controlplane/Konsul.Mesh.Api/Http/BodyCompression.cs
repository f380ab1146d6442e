using System.IO.Compression;

namespace Konsul.Mesh.Api.Http;

/// <summary>gzip for large responses, if the client accepts it (RFC 9110 section 12.5.3).</summary>
public static class BodyCompression
{
    /// <summary>About one TCP segment; compressing less gains nothing.</summary>
    public const int Threshold = 1400;

    public static ReadOnlyMemory<byte> Compress(ReadOnlySpan<byte> body)
    {
        using var packed = new MemoryStream(body.Length / 4);
        using (var gzip = new GZipStream(packed, CompressionLevel.Fastest, leaveOpen: true))
        {
            gzip.Write(body);
        }

        return packed.GetBuffer().AsMemory(0, (int)packed.Length);
    }

    /// <summary>True when gzip (or *) is listed and not with a weight of zero.</summary>
    public static bool Accepts(string acceptEncoding)
    {
        foreach (var range in acceptEncoding.AsSpan().Split(','))
        {
            var item = acceptEncoding.AsSpan()[range].Trim();
            var semicolon = item.IndexOf(';');
            var name = (semicolon < 0 ? item : item[..semicolon]).Trim();
            if (name is not "*" && !name.Equals("gzip", StringComparison.OrdinalIgnoreCase))
                continue;
            var weight = semicolon < 0 ? [] : item[(semicolon + 1)..].Trim();
            return weight is not ("q=0" or "q=0.0" or "q=0.00" or "q=0.000");
        }

        return false;
    }
}
