using System.Collections.Concurrent;
using System.Globalization;
using System.Security.Cryptography.X509Certificates;
using System.Text;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Server.Kestrel.Core;

namespace Konsul.Mesh.TestKit.Apps;

/// <summary>An OTLP trace collector on a free loopback port. The field numbers are those of OpenTelemetry's trace.proto.</summary>
public sealed class OtlpReceiver : IAsyncDisposable
{
    private const int MaxKept = 10_000;
    private readonly ConcurrentQueue<OtlpSpan> _spans = new();
    private FakeApp _app = null!;
    private long _count;

    /// <summary>The base URL.</summary>
    public Uri Endpoint { get; private set; } = null!;

    /// <summary>Spans received.</summary>
    public long Count => Interlocked.Read(ref _count);

    /// <summary>The first 10,000.</summary>
    public IReadOnlyCollection<OtlpSpan> Spans => _spans;

    /// <summary>Of the last export.</summary>
    public string? Authorization { get; private set; }

    /// <param name="usesGrpc">Instead of http/protobuf.</param>
    /// <param name="certificate">For TLS, valid for localhost.</param>
    public static async Task<OtlpReceiver> StartAsync(bool usesGrpc = false, X509Certificate2? certificate = null)
    {
        var receiver = new OtlpReceiver();
        receiver._app = await FakeApp.StartAsync(
            http => receiver.ReceiveAsync(http, usesGrpc), usesGrpc ? HttpProtocols.Http2 : HttpProtocols.Http1, certificate: certificate);
        receiver.Endpoint = new Uri($"{(certificate is null ? "http://127.0.0.1" : "https://localhost")}:{receiver._app.Port}");
        return receiver;
    }

    public ValueTask DisposeAsync() => _app.DisposeAsync();

    /// <summary>Field values by number. A varint becomes its decimal text.</summary>
    private static ILookup<int, byte[]> Decode(byte[]? message)
    {
        using var reader = new BinaryReader(new MemoryStream(message ?? []));
        List<(int Number, byte[] Value)> fields = [];
        while (reader.BaseStream.Position < reader.BaseStream.Length)
        {
            var tag = reader.Read7BitEncodedInt();
            var value = (tag & 7) switch
            {
                0 => Encoding.ASCII.GetBytes(reader.Read7BitEncodedInt64().ToString(CultureInfo.InvariantCulture)),
                1 => reader.ReadBytes(8),
                2 => reader.ReadBytes(reader.Read7BitEncodedInt()),
                5 => reader.ReadBytes(4),
                _ => throw new InvalidDataException($"Unknown wire type in tag {tag}."),
            };
            fields.Add((tag >> 3, value));
        }

        return fields.ToLookup(f => f.Number, f => f.Value);
    }

    private static string Text(IEnumerable<byte[]> field) => Encoding.UTF8.GetString(field.SingleOrDefault([]));

    private static string Hex(IEnumerable<byte[]> field) => Convert.ToHexStringLower(field.SingleOrDefault([]));

    private static OtlpSpan ToSpan(ILookup<int, byte[]> span, IEnumerable<byte[]> resourceAttributes) => new(
        Hex(span[1]), Hex(span[2]), Hex(span[4]), Text(span[3]), Text(span[5]),
        Text(span[6]) switch { "2" => "server", "3" => "client", var other => other },
        Text(Decode(span[15].SingleOrDefault())[3]) == "2",
        span[9].Concat(resourceAttributes).Select(Decode).ToDictionary(a => Text(a[1]), a => Text(Decode(a[2].Single()).Single())));

    private async Task ReceiveAsync(HttpContext http, bool usesGrpc)
    {
        var (path, type) = usesGrpc
            ? ("/opentelemetry.proto.collector.trace.v1.TraceService/Export", "application/grpc")
            : ("/v1/traces", "application/x-protobuf");
        if (http.Request.Path != path || http.Request.ContentType != type)
        {
            http.Response.StatusCode = StatusCodes.Status404NotFound;
            return;
        }

        using var body = new MemoryStream();
        await http.Request.Body.CopyToAsync(body);
        Authorization = http.Request.Headers.Authorization;
        foreach (var resource in Decode(body.ToArray()[(usesGrpc ? 5 : 0)..])[1].Select(Decode))
        {
            foreach (var span in resource[2].SelectMany(scope => Decode(scope)[2]))
            {
                if (Count < MaxKept)
                {
                    _spans.Enqueue(ToSpan(Decode(span), Decode(resource[1].Single())[1]));
                }

                Interlocked.Increment(ref _count);
            }
        }

        http.Response.ContentType = type;
        if (usesGrpc)
        {
            await http.Response.Body.WriteAsync(new byte[5]);
            http.Response.AppendTrailer("grpc-status", "0");
        }
    }
}
