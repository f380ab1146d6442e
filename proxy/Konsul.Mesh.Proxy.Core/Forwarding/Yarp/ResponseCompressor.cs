using Konsul.Mesh.Proxy.Core.Forwarding.Pipeline;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.Primitives;
using Microsoft.Net.Http.Headers;

namespace Konsul.Mesh.Proxy.Core.Forwarding.Yarp;

/// <summary>Decides which responses a gateway compresses, and limits how many it compresses at once. Thread-safe.</summary>
internal sealed class ResponseCompressor
{
    /// <summary>Each takes about 350 KiB outside the buffer budget. Further responses pass as they are.</summary>
    public const int MaxConcurrent = 64;

    /// <summary>A smaller body fits in one packet anyway.</summary>
    private const int MinBytes = 1024;

    private const string Gzip = "gzip";

    private int _open;

    public static bool IsAcceptedBy(ProxyRequest request)
    {
        if (request.IsGrpc || !StringWithQualityHeaderValue.TryParseList(request.Header(HeaderNames.AcceptEncoding), out var codings))
        {
            return false;
        }

        var named = codings.FirstOrDefault(coding => coding.Value.Equals(Gzip, StringComparison.OrdinalIgnoreCase));
        return (named ?? codings.FirstOrDefault(coding => coding.Value == "*")) is { Quality: null or > 0 };
    }

    /// <summary>Edits the headers of a response that has not started.</summary>
    /// <returns>The compressed body; null to send it as it is.</returns>
    public GzipContent? Compress(RequestContext context, HttpContent body)
    {
        var response = context.Http.Response;
        var headers = response.Headers;
        if (response.StatusCode == StatusCodes.Status304NotModified && ConfirmsCompressedCopy(context))
        {
            AddVary(headers);
            DropByteHeaders(headers);
        }

        if (!IsCompressible(response))
        {
            return null;
        }

        AddVary(headers);
        var isHead = HttpMethods.IsHead(context.Method);
        if (!IsAcceptedBy(context))
        {
            return null;
        }

        context.IsCompressionShed = !isHead && !TryEnter();
        if (context.IsCompressionShed)
        {
            return null;
        }

        headers.ContentEncoding = Gzip;
        DropByteHeaders(headers);
        return isHead ? null : new GzipContent(body, () => Interlocked.Decrement(ref _open));
    }

    /// <summary>A client that asks with the app's strong ETag has the app's own bytes.</summary>
    private static bool ConfirmsCompressedCopy(RequestContext context)
    {
        var hasOwnBytes = context.Http.Response.Headers.ETag is [['"', ..] strong] && Lists(context.RequestHeaders.IfNoneMatch, strong);
        return !hasOwnBytes && IsAcceptedBy(context);
    }

    private static void AddVary(IHeaderDictionary headers)
    {
        if (!Lists(headers.Vary, HeaderNames.AcceptEncoding) && !Lists(headers.Vary, "*"))
        {
            headers.Append(HeaderNames.Vary, HeaderNames.AcceptEncoding);
        }
    }

    /// <summary>The length, the ranges, a strong validator and the digests all describe the app's bytes (RFC 9110 section 8.8.1).</summary>
    private static void DropByteHeaders(IHeaderDictionary headers)
    {
        headers.ContentLength = null;
        foreach (var name in (string[])[HeaderNames.AcceptRanges, HeaderNames.ContentMD5, "Content-Digest", "Repr-Digest", "Digest"])
        {
            headers.Remove(name);
        }

        if (headers.ETag is [['"', ..] strong])
        {
            headers.ETag = $"W/{strong}";
        }
    }

    private static bool IsCompressible(HttpResponse response)
    {
        var headers = response.Headers;
        var hasWholeBody = response.StatusCode is not (StatusCodes.Status204NoContent or StatusCodes.Status205ResetContent
            or StatusCodes.Status206PartialContent or StatusCodes.Status304NotModified);
        var hasOwnFraming = headers.ContentEncoding.Count > 0 || headers.TransferEncoding.Count > 0 || headers.Trailer.Count > 0;
        var isForbidden = Lists(headers.CacheControl, "no-transform") || Lists(headers["X-Accel-Buffering"], "no");
        var isLarge = headers.ContentLength is null or >= MinBytes;
        return hasWholeBody && !hasOwnFraming && !isForbidden && isLarge && IsText(headers.ContentType);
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

    private static bool Lists(StringValues values, string item) =>
        values.ToString().Split(',', StringSplitOptions.TrimEntries).Contains(item, StringComparer.OrdinalIgnoreCase);

    private bool TryEnter()
    {
        if (Interlocked.Increment(ref _open) <= MaxConcurrent)
        {
            return true;
        }

        Interlocked.Decrement(ref _open);
        return false;
    }
}
