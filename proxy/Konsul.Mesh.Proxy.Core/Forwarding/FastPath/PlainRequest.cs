using System.Buffers;
using Konsul.Mesh.Proxy.Core.HttpRules;

namespace Konsul.Mesh.Proxy.Core.Forwarding.FastPath;

/// <summary>
/// A request that is there as a whole, whose target is in normal form already and whose fields are all passed on or of no use to the next hop. What the HTTP
/// engine and the forwarder would make of it is the same request, up to the order of its fields and the case of their names.
/// </summary>
/// <param name="Method">Upper case.</param>
/// <param name="TargetLength">Bytes.</param>
/// <param name="Head">What it says.</param>
internal readonly record struct PlainRequest(string Method, int TargetLength, PlainHead Head)
{
    /// <summary>Bytes of a head; with more it is not plain.</summary>
    public const int MaxHeadBytes = 8 * 1024;

    /// <summary>Bytes of head and body: about what a stream of a link takes without waiting.</summary>
    public const int MaxBytes = 32 * 1024;

    private static readonly SearchValues<byte> PathBytes = SearchValues.Create("/-._~!$&'()*+,;=:@0123456789abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ"u8);
    private static readonly SearchValues<byte> QueryBytes = SearchValues.Create("%?/-._~!$&'()*+,;=:@0123456789abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ"u8);

    private static readonly (FieldAction Use, string[] Names)[] CommonUses =
    [
        (FieldAction.Host, ["host"]),
        (FieldAction.Single, ["cookie"]),
        (FieldAction.Connection, ["connection"]),
        (FieldAction.Credentials, ["authorization", "proxy-authorization"]),
        (FieldAction.FetchMode, ["sec-fetch-mode"]),
        (FieldAction.Special,
            [.. HeaderRules.HopByHopNames, "expect", "trailer", HeaderRules.ForwardedClientCertificate, "x-content-length"]),
    ];

    private static readonly PlainFields BareFields = new(
        [.. CommonUses, (FieldAction.Special, ["content-length", "content-type", "content-encoding"])]);
    private static readonly PlainFields BodyFields = new(
        [.. CommonUses, (FieldAction.Length, ["content-length"]), (FieldAction.Type, ["content-type"])]);

    /// <summary>Also for an empty one.</summary>
    public bool HasBody => Head.Length >= 0;

    /// <summary>Bytes.</summary>
    public long Body => Math.Max(0, Head.Length);

    private static ReadOnlySpan<byte> Version => " HTTP/1.1\r\n"u8;

    /// <param name="bytes">All that a client has sent since its last request.</param>
    /// <param name="to">At least as long; gets the head without its empty line.</param>
    /// <param name="request">What it is.</param>
    /// <returns>Null when it is plain so far and not whole; false when it is not plain, or something follows it.</returns>
    public static bool? TryCopy(ReadOnlySpan<byte> bytes, Span<byte> to, out PlainRequest request)
    {
        request = default;
        var line = bytes[..(bytes.IndexOf((byte)'\n') + 1)];
        if (MethodOf(bytes) is not var (method, fields))
        {
            return false;
        }

        if (line.IsEmpty)
        {
            return null;
        }

        var length = line.Length - method.Length - 1 - Version.Length;
        if (length <= 0 || !line.EndsWith(Version) || !IsNormal(line.Slice(method.Length + 1, length)))
        {
            return false;
        }

        var isPlain = fields.TryCopy(bytes, line.Length, to, out var head);
        if (isPlain is not true)
        {
            return isPlain;
        }

        request = new PlainRequest(method, length, head);
        var whole = head.Read + request.Body;
        return !head.HasHost || request.HasBody != (fields == BodyFields) || head.Read > MaxHeadBytes || whole > MaxBytes ? false
            : whole > bytes.Length ? null
            : whole == bytes.Length;
    }

    private static (string Method, PlainFields Fields)? MethodOf(ReadOnlySpan<byte> bytes) =>
        bytes.StartsWith("GET "u8) ? ("GET", BareFields)
        : bytes.StartsWith("POST "u8) ? ("POST", BodyFields)
        : bytes.StartsWith("PUT "u8) ? ("PUT", BodyFields)
        : bytes.StartsWith("DELETE "u8) ? ("DELETE", BareFields)
        : bytes.StartsWith("PATCH "u8) ? ("PATCH", BodyFields)
        : bytes.StartsWith("HEAD "u8) ? ("HEAD", BareFields)
        : null;

    /// <summary>Whether <see cref="PathNormalizer"/> leaves it as it is, whatever its settings.</summary>
    private static bool IsNormal(ReadOnlySpan<byte> target)
    {
        var end = target.IndexOf((byte)'?');
        var path = end < 0 ? target : target[..end];
        return path.Length > 0 && path[0] == '/' && !path.ContainsAnyExcept(PathBytes) && path.IndexOf("//"u8) < 0 && path.IndexOf("/."u8) < 0
            && (end < 0 || !target[end..].ContainsAnyExcept(QueryBytes));
    }
}
