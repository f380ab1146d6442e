using System.Buffers.Binary;
using System.Buffers.Text;
using System.Text;

namespace Konsul.Mesh.Bench.Workloads;

/// <summary>Request headers and bodies, deterministic for a seed.</summary>
internal static class AppData
{
    /// <summary>One gRPC message of 100 bytes: the length prefix and a protobuf string field.</summary>
    public static readonly byte[] GrpcMessage = CreateGrpcMessage(100);

    /// <summary>Header lines, the most common first.</summary>
    public static string[] Headers(int seed)
    {
        var random = new Random(seed);
        return
        [
            $"Authorization: Bearer {Token(random)}",
            $"traceparent: 00-{Hex(random, 16)}-{Hex(random, 8)}-01",
            "baggage: region=eu-west,plan=business",
            $"X-Request-Id: {new Guid(Bytes(random, 16))}",
            $"tracestate: shop={Hex(random, 8)}",
            $"X-Correlation-Id: {new Guid(Bytes(random, 16))}",
            $"X-Tenant-Id: tenant-{Hex(random, 3)}",
            "X-Client-Version: 4.12.0",
            "Cache-Control: no-cache",
            "X-Api-Version: 2025-06-01",
            "X-Locale: en-US",
        ];
    }

    /// <summary>The metadata of a gRPC call; with the four pseudo-headers, a dozen fields.</summary>
    public static string[] GrpcHeaders() =>
    [
        "content-type: application/grpc", "te: trailers", "user-agent: grpc-go/1.70.0", "grpc-accept-encoding: gzip", .. Headers(0).Take(4),
    ];

    /// <summary>A JSON document of exactly <paramref name="length"/> bytes, or nothing for 0.</summary>
    public static byte[] Json(int length) =>
        length == 0 ? [] : Encoding.ASCII.GetBytes($$"""{"data":"{{Hex(new Random(length), length / 2)[..(length - 11)]}}"}""");

    /// <summary>Text of that length that looks like an encrypted cookie.</summary>
    public static string Opaque(int length) => Base64Url.EncodeToString(Bytes(new Random(length), length))[..length];

    /// <summary>An RS256 access token of about 1 KB, with a random signature.</summary>
    private static string Token(Random random)
    {
        var header = $$"""{"alg":"RS256","typ":"JWT","kid":"{{Hex(random, 16)}}"}""";
        var claims = $$"""
            {"iss":"https://login.example.com/realms/shop","sub":"{{new Guid(Bytes(random, 16))}}","aud":["orders","accounts"],
            "exp":1893459600,"nbf":1893456000,"iat":1893456000,"jti":"{{new Guid(Bytes(random, 16))}}","azp":"storefront",
            "sid":"{{Hex(random, 16)}}","scope":"openid profile email orders:read orders:write","roles":["customer","subscriber"],
            "email":"user-{{Hex(random, 4)}}@example.com","email_verified":true}
            """.ReplaceLineEndings("");
        byte[][] parts = [Encoding.ASCII.GetBytes(header), Encoding.ASCII.GetBytes(claims), Bytes(random, 256)];
        return string.Join('.', parts.Select(part => Base64Url.EncodeToString(part)));
    }

    private static byte[] CreateGrpcMessage(int length)
    {
        byte[] message = [0, 0, 0, 0, 0, 0x0a, (byte)(length - 2), .. Json(length - 2)];
        BinaryPrimitives.WriteInt32BigEndian(message.AsSpan(1), length);
        return message;
    }

    private static string Hex(Random random, int bytes) => Convert.ToHexStringLower(Bytes(random, bytes));

    private static byte[] Bytes(Random random, int count)
    {
        var bytes = new byte[count];
        random.NextBytes(bytes);
        return bytes;
    }
}
