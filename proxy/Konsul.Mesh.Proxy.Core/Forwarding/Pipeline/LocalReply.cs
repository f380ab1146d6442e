using System.Globalization;
using System.Text;
using Konsul.Mesh.Http.Messages;
using Konsul.Mesh.Proxy.Core.HttpRules;
using Konsul.Mesh.Proxy.Core.RateLimiting;
using Konsul.Mesh.Proxy.Core.Requests;
using Konsul.Mesh.Telemetry.Families;
using Konsul.Mesh.Transport.Buffers;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.WebUtilities;

namespace Konsul.Mesh.Proxy.Core.Forwarding.Pipeline;

/// <summary>
/// A response that the proxy generates. An error has a one-line reason and a response flag, and a reply
/// <see cref="FromRoute">from a route</see> has neither. A gRPC call gets either as trailers only, unless a route responds with 200.
/// </summary>
internal sealed record LocalReply(int Status, ResponseFlag Flag, string Reason)
{
    /// <summary>Lets a reply leave before its connection is aborted.</summary>
    public static readonly TimeSpan AbortDelay = TimeSpan.FromMilliseconds(100);

    /// <summary>gRPC clients limit the size of metadata, and a route's body may be long.</summary>
    private const int MaxGrpcMessageBytes = 256;

    public static LocalReply NoRoute { get; } = new(StatusCodes.Status404NotFound, ResponseFlag.NR, "no route for this host");

    public static LocalReply ShortOfMemory { get; } = Unavailable(ResponseFlag.OM, "the proxy is short of memory");

    public static LocalReply Canceled { get; } = new(StatusCodes.Status502BadGateway, ResponseFlag.DC, "the client canceled the request");

    public static LocalReply BodyTooLarge { get; } =
        new(StatusCodes.Status413PayloadTooLarge, ResponseFlag.DPE, "the request body is too large")
        {
            GrpcCode = GrpcStatus.ResourceExhausted,
        };

    public IReadOnlyList<HeaderField> Headers { get; init; } = [];

    /// <summary>Replaces the reason, except for gRPC. Only then may <see cref="Headers"/> describe the content.</summary>
    public byte[]? Body { get; init; }

    /// <summary>Null derives it from <see cref="Status"/>.</summary>
    public string? GrpcCode { get; init; }

    /// <summary>Whether the client's connection takes no further requests.</summary>
    public bool ClosesConnection { get; init; }

    /// <summary>Whether the connection is aborted after the reply, instead of reading the rest of the request body.</summary>
    public bool AbortsConnection { get; init; }

    /// <summary>Whether it reports a rejection or a failure, and not what a route says to respond.</summary>
    private bool IsError { get; init; } = true;

    /// <summary>A redirect, a fixed response or the response to a CORS preflight request.</summary>
    /// <param name="body">Null for a response without Content-Length.</param>
    public static LocalReply FromRoute(int status, IReadOnlyList<HeaderField> headers, byte[]? body) =>
        new(status, ResponseFlag.None, Reason: "") { IsError = false, Headers = headers, Body = body };

    public static LocalReply Unavailable(ResponseFlag flag, string reason) => new(StatusCodes.Status503ServiceUnavailable, flag, reason);

    /// <summary>401 if a valid JWT could change the result, otherwise 403.</summary>
    public static LocalReply Denied(IRequestView request, string reason) => request.Tokens?.Refusal is { } missing
        ? new(StatusCodes.Status401Unauthorized, ResponseFlag.INT, $"{reason}: {missing}") { Headers = [new("WWW-Authenticate", "Bearer")] }
        : new(StatusCodes.Status403Forbidden, ResponseFlag.INT, reason);

    /// <summary>
    /// 429 (RFC 6585 section 4) with the fields of draft-ietf-httpapi-ratelimit-headers-07; 503 if the limit fails closed.
    /// </summary>
    public static LocalReply RateLimited(RateLimitDenial denial)
    {
        var (limit, verdict) = denial;
        var (name, wait) = ($"{limit.Config.Name} of {limit.Service}", Seconds(verdict.Wait));
        if (verdict.IsUnknown)
        {
            var reply = Unavailable(ResponseFlag.RL, $"rate limit {name} cannot be checked: Redis is unavailable");
            return reply with { Headers = [new("Retry-After", wait)] };
        }

        var quota = limit.Config.Limit.ToString(CultureInfo.InvariantCulture);
        return new(StatusCodes.Status429TooManyRequests, ResponseFlag.RL, $"too many requests: limit {name}")
        {
            Headers =
            [
                new("Retry-After", wait), new("RateLimit-Limit", quota), new("RateLimit-Remaining", "0"), new("RateLimit-Reset", wait),
                new("RateLimit-Policy", $"{quota};w={Seconds(limit.Config.Window.TotalSeconds)}"),
            ],
        };

        static string Seconds(double value) => Math.Max(1, Math.Ceiling(value)).ToString(CultureInfo.InvariantCulture);
    }

    /// <summary>Memory is short. An upload would keep its connection's buffers while it is drained.</summary>
    public static LocalReply Overloaded(IRequestView request, bool hasBody, BufferBudget buffers)
    {
        var closes = hasBody && !request.Connection.IsLink && !HttpProtocol.IsHttp2(request.Protocol);
        return ShortOfMemory with
        {
            ClosesConnection = closes,
            AbortsConnection = closes && buffers.Pressure == Pressure.Reset,
        };
    }

    public int HttpStatus(bool isGrpc) => isGrpc ? StatusCodes.Status200OK : Status;

    /// <summary>Adds the headers, except Content-Length.</summary>
    /// <returns>The body; null if the response has no Content-Length.</returns>
    public byte[]? Render(IHeaderEditor response, bool isGrpc)
    {
        if (IsError)
        {
            return RenderError(response, isGrpc);
        }

        if (isGrpc && Status != StatusCodes.Status200OK)
        {
            return RenderAsTrailers(response);
        }

        foreach (var (name, value) in Headers)
        {
            response.Append(name, value);
        }

        return Body;
    }

    /// <summary>The status is the one that a gRPC client derives from the HTTP status, unless the route sets its own.</summary>
    private byte[] RenderAsTrailers(IHeaderEditor response)
    {
        foreach (var (name, value) in Headers.Where(header => !DescribesContent(header.Name)))
        {
            response.Append(name, value);
        }

        response.Append("Content-Type", "application/grpc");
        if (!Headers.Any(header => HttpSyntax.IsSameName(header.Name, GrpcStatus.Header)))
        {
            var text = Encoding.UTF8.GetString(Body.AsSpan(0, Math.Min(Body?.Length ?? 0, MaxGrpcMessageBytes))).Trim();
            response.Append(GrpcStatus.Header, GrpcStatus.AsClientsRead(Status));
            response.Append(GrpcStatus.MessageHeader, GrpcStatus.EncodeMessage(text.Length > 0 ? text : $"HTTP status {Status}"));
        }

        return [];
    }

    private static bool DescribesContent(string name) =>
        HttpSyntax.IsSameName(name, "Content-Type") || HttpSyntax.IsSameName(name, "Content-Encoding");

    private byte[] RenderError(IHeaderEditor response, bool isGrpc)
    {
        var body = isGrpc ? null : Body;
        var hasType = false;
        foreach (var (name, value) in Headers)
        {
            if (body is not null || !DescribesContent(name))
            {
                response.Append(name, value);
                hasType |= HttpSyntax.IsSameName(name, "Content-Type");
            }
        }

        response.Append(HeaderRules.ResponseFlags, Flag.ToString());
        if (!hasType)
        {
            response.Append("Content-Type", isGrpc ? "application/grpc" : "text/plain; charset=utf-8");
        }

        if (!isGrpc)
        {
            return body ?? Encoding.UTF8.GetBytes($"{Reason} ({Flag})\n");
        }

        response.Append(GrpcStatus.Header, GrpcCode ?? GrpcStatus.OfHttpStatus(Status));
        response.Append(GrpcStatus.MessageHeader, GrpcStatus.EncodeMessage($"{Reason} ({Flag})"));
        return [];
    }
}
