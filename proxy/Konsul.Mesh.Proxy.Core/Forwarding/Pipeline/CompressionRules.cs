using Konsul.Mesh.Proxy.Core.HttpRules;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.Primitives;
using Microsoft.Net.Http.Headers;

namespace Konsul.Mesh.Proxy.Core.Forwarding.Pipeline;

/// <summary>Which responses a gateway compresses, and what that does to their headers, on either data path.</summary>
internal static class CompressionRules
{
    /// <summary>A smaller body fits in one packet anyway.</summary>
    private const int MinBytes = 1024;

    private const string Gzip = "gzip";

    private static readonly string[] ByteHeaders =
        [HeaderNames.ContentLength, HeaderNames.AcceptRanges, HeaderNames.ContentMD5, "Content-Digest", "Repr-Digest", "Digest"];

    /// <summary>Decides about the upstream's response, and adds Vary if the decision depends on the client.</summary>
    /// <param name="length">Of the body; null if unknown.</param>
    /// <param name="mayHaveTrailers">Whether the client would get the trailers that the response has not announced, over HTTP/1.1.</param>
    /// <returns>Whether it should be compressed. <see cref="DescribeCompressed"/> follows if it then is.</returns>
    public static bool Negotiate(ProxyRequest request, int status, long? length, bool mayHaveTrailers, IHeaderEditor response)
    {
        if (status == StatusCodes.Status304NotModified)
        {
            // A cache replaces its stored Vary with this one, and the response does not say whether its body was compressible.
            AddVary(response);
            if (ConfirmsCompressedCopy(request, response))
            {
                DropByteHeaders(response);
            }
        }

        if (length < MinBytes || mayHaveTrailers || !IsCompressible(status, response))
        {
            return false;
        }

        AddVary(response);
        return IsAcceptedBy(request);
    }

    public static void DescribeCompressed(IHeaderEditor response)
    {
        response.Append(HeaderNames.ContentEncoding, Gzip);
        DropByteHeaders(response);
    }

    private static bool IsAcceptedBy(ProxyRequest request)
    {
        if (request.IsGrpc || !StringWithQualityHeaderValue.TryParseList(request.Header(HeaderNames.AcceptEncoding), out var codings))
        {
            return false;
        }

        var named = codings.FirstOrDefault(coding => coding.Value.Equals(Gzip, StringComparison.OrdinalIgnoreCase));
        return (named ?? codings.FirstOrDefault(coding => coding.Value == "*")) is { Quality: null or > 0 };
    }

    /// <summary>A client that asks with the app's strong ETag has the app's own bytes.</summary>
    private static bool ConfirmsCompressedCopy(ProxyRequest request, IHeaderReader response)
    {
        var hasOwnBytes = StrongETagOf(response) is { } strong && Lists(request.Header(HeaderNames.IfNoneMatch), strong);
        return !hasOwnBytes && IsAcceptedBy(request);
    }

    private static void AddVary(IHeaderEditor response)
    {
        var vary = response.Header(HeaderNames.Vary);
        if (!Lists(vary, HeaderNames.AcceptEncoding) && !Lists(vary, "*"))
        {
            response.Append(HeaderNames.Vary, HeaderNames.AcceptEncoding);
        }
    }

    /// <summary>The length, the ranges, a strong validator and the digests all describe the app's bytes (RFC 9110 section 8.8.1).</summary>
    private static void DropByteHeaders(IHeaderEditor response)
    {
        foreach (var name in ByteHeaders)
        {
            response.Remove(name);
        }

        if (StrongETagOf(response) is { } strong)
        {
            HeaderRules.Set(response, HeaderNames.ETag, $"W/{strong}");
        }
    }

    private static string? StrongETagOf(IHeaderReader response) => response.Header(HeaderNames.ETag) is [['"', ..] strong] ? strong : null;

    private static bool IsCompressible(int status, IHeaderReader response)
    {
        var hasWholeBody = status is not (StatusCodes.Status204NoContent or StatusCodes.Status205ResetContent
            or StatusCodes.Status206PartialContent or StatusCodes.Status304NotModified);
        if (!hasWholeBody || !IsText(response.Header(HeaderNames.ContentType)))
        {
            return false;
        }

        var isEncoded = response.Header(HeaderNames.ContentEncoding).Count > 0;
        var announcesTrailers = response.Header(HeaderNames.Trailer).Count > 0;
        var isForbidden = Lists(response.Header(HeaderNames.CacheControl), "no-transform")
            || Lists(response.Header("X-Accel-Buffering"), "no");
        return !isEncoded && !announcesTrailers && !isForbidden;
    }

    /// <summary>Event streams, JSON lines and gRPC are left out, because their clients read them message by message.</summary>
    private static bool IsText(StringValues contentType)
    {
        var type = contentType.ToString().Split(';')[0].Trim().ToLowerInvariant();
        if (type == "text/event-stream" || type.Contains("stream+", StringComparison.Ordinal)
            || type.StartsWith("application/grpc", StringComparison.Ordinal))
        {
            return false;
        }

        return type.StartsWith("text/", StringComparison.Ordinal)
            || type.EndsWith("+json", StringComparison.Ordinal)
            || type.EndsWith("+xml", StringComparison.Ordinal)
            || type is "application/json" or "application/xml" or "application/javascript" or "application/wasm";
    }

    private static bool Lists(StringValues values, string item) => values.Count > 0
        && values.ToString().Split(',', StringSplitOptions.TrimEntries).Contains(item, StringComparer.OrdinalIgnoreCase);
}
