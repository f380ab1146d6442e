using System.Globalization;
using System.Text;
using Konsul.Mesh.Http.Messages;
using Konsul.Mesh.Telemetry.Families;
using Microsoft.AspNetCore.Http;

namespace Konsul.Mesh.Proxy.Core.Forwarding.Pipeline;

/// <summary>Values of the grpc-status field, and how HTTP statuses and stream resets map to them (gRPC's PROTOCOL-HTTP2.md).</summary>
internal static class GrpcStatus
{
    public const string Header = "grpc-status";
    public const string MessageHeader = "grpc-message";
    public const string DeadlineExceeded = "4";
    public const string ResourceExhausted = "8";
    public const string Unavailable = "14";
    public const int Unknown = 2;
    private const string Cancelled = "1";
    private const string PermissionDenied = "7";
    private const string Unimplemented = "12";
    private const string Internal = "13";
    private const string Unauthenticated = "16";

    /// <summary>A trailers-only response must reach the client as one HEADERS frame that ends the stream.</summary>
    public static bool IsTrailersOnly(FieldList response) => response.Contains(Header);

    /// <summary>The status of a trailers-only response.</summary>
    public static int? OfHeaders(HttpResponse response) => response.Headers[Header] is { Count: > 0 } text ? Parse(text.ToString()) : null;

    /// <summary>The status to record for a call that ended without one.</summary>
    public static int OfAborted(ResponseFlag flag) => flag switch
    {
        ResponseFlag.DC or ResponseFlag.REJ => Parse(Cancelled),
        ResponseFlag.UT => Parse(DeadlineExceeded),
        ResponseFlag.INT => Parse(PermissionDenied),
        ResponseFlag.UC => Parse(Unavailable),
        _ => Unknown,
    };

    public static int? OfTrailers(HttpResponseMessage response) =>
        response.TrailingHeaders.NonValidated.TryGetValues(Header, out var text) ? Parse(text.ToString()) : null;

    public static int Parse(string text) =>
        int.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out var code) ? code : Unknown;

    /// <summary>Percent-encodes a grpc-message, which may quote names from the configuration.</summary>
    public static string EncodeMessage(string text) => !text.AsSpan().ContainsAnyExceptInRange(' ', '~') && !text.Contains('%') ? text
        : string.Concat(Encoding.UTF8.GetBytes(text).Select(b => b is < 0x20 or > 0x7E or (byte)'%' ? $"%{b:X2}" : $"{(char)b}"));

    /// <summary>The trailers that end a response whose upstream failed or timed out after the headers.</summary>
    public static (ResponseFlag Flag, string Status, string Message) OfBrokenResponse(Exception failure, bool isTimedOut) => isTimedOut
        ? (ResponseFlag.UT, DeadlineExceeded, "upstream request timed out (UT)")
        : (ResponseFlag.UC, OfReset(failure) ?? Unavailable, "upstream closed the stream (UC)");

    public static string OfHttpStatus(int status) => status switch
    {
        StatusCodes.Status400BadRequest => Internal,
        StatusCodes.Status401Unauthorized => Unauthenticated,
        StatusCodes.Status403Forbidden => PermissionDenied,
        StatusCodes.Status429TooManyRequests => ResourceExhausted,
        StatusCodes.Status504GatewayTimeout => DeadlineExceeded,
        StatusCodes.Status404NotFound => Unimplemented,
        _ => Unavailable,
    };

    /// <summary>What a client makes of a response that has this HTTP status and no gRPC status (http-grpc-status-mapping.md).</summary>
    public static string AsClientsRead(int status) => status switch
    {
        StatusCodes.Status400BadRequest => Internal,
        StatusCodes.Status401Unauthorized => Unauthenticated,
        StatusCodes.Status403Forbidden => PermissionDenied,
        StatusCodes.Status404NotFound => Unimplemented,
        StatusCodes.Status429TooManyRequests or (>= StatusCodes.Status502BadGateway and <= StatusCodes.Status504GatewayTimeout) =>
            Unavailable,
        _ => $"{Unknown}",
    };

    /// <returns>Null unless the failure is an RST_STREAM from the upstream.</returns>
    public static string? OfReset(Exception? failure) => ExceptionChain.Find<HttpProtocolException>(failure)?.ErrorCode switch
    {
        null => null,
        0x7 => Unavailable, // REFUSED_STREAM
        0x8 => Cancelled, // CANCEL
        0xb => ResourceExhausted, // ENHANCE_YOUR_CALM
        0xc => PermissionDenied, // INADEQUATE_SECURITY
        _ => Internal,
    };
}
