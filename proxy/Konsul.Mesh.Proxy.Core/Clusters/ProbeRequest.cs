using System.Buffers.Binary;
using System.Net;
using System.Net.Http.Headers;
using System.Text;
using Konsul.Mesh.Net;
using Konsul.Mesh.Proxy.Core.HttpRules;
using Konsul.Mesh.Telemetry.Families;

namespace Konsul.Mesh.Proxy.Core.Clusters;

/// <summary>All that an HTTP or gRPC health check asks of an app.</summary>
/// <param name="Target">HTTP: the path and query. gRPC: the service asked for, which may be empty.</param>
internal sealed record ProbeRequest(bool IsGrpc, string Target, string Host)
{
    private const string GrpcMethod = "/grpc.health.v1.Health/Check";
    private const string GrpcResourceExhausted = "8";
    private const string HttpMark = "http";
    private const string GrpcMark = "grpc:";
    private const int FrameHead = 5;

    /// <summary>A framed HealthCheckResponse whose field 1 is SERVING.</summary>
    public static byte[] Serving { get; } = [0, 0, 0, 0, 2, 0x08, 0x01];

    /// <summary>The value of <see cref="HeaderRules.Probe"/>. It has what the request's line does not say.</summary>
    public string Mark => IsGrpc ? GrpcMark + Uri.EscapeDataString(Target) : HttpMark;

    /// <returns>Null unless the mark is valid and agrees with the request's method and target.</returns>
    public static ProbeRequest? Read(string mark, string method, string target, string host) => (method, target) switch
    {
        ("GET", ['/', ..]) when mark == HttpMark => new(IsGrpc: false, target, host),
        ("POST", GrpcMethod) when mark.StartsWith(GrpcMark, StringComparison.Ordinal) =>
            new(IsGrpc: true, Uri.UnescapeDataString(mark[GrpcMark.Length..]), host),
        _ => null,
    };

    public HttpRequestMessage CreateMessage(bool isHttp2)
    {
        var request = IsGrpc ? CreateGrpcCall() : new HttpRequestMessage(HttpMethod.Get, UriOf(Target));
        request.Headers.TryAddWithoutValidation("Host", Host);
        UserAgentHandler.AddTo(request);
        request.Version = isHttp2 ? HttpVersion.Version20 : HttpVersion.Version11;
        request.VersionPolicy = HttpVersionPolicy.RequestVersionExact;
        return request;
    }

    public async Task<ProbeResult> JudgeAsync(HttpResponseMessage response, CancellationToken cancellation)
    {
        var isLimited = response.StatusCode == HttpStatusCode.TooManyRequests
            || ValueOf("grpc-status") == GrpcResourceExhausted
            || ValueOf(HeaderRules.ResponseFlags) == nameof(ResponseFlag.RL);
        if (isLimited)
        {
            return ProbeResult.Limited;
        }

        var isHealthy = response.IsSuccessStatusCode && (!IsGrpc || await IsServingAsync(response.Content, cancellation));
        return isHealthy ? ProbeResult.Healthy : ProbeResult.Unhealthy;

        string? ValueOf(string header) => response.Headers.NonValidated.TryGetValues(header, out var values) ? values.ToString() : null;
    }

    private static Uri UriOf(string target) => new(PeerLink.PeerPrefix + target);

    private static async Task<bool> IsServingAsync(HttpContent content, CancellationToken cancellation)
    {
        var answer = new byte[Serving.Length];
        await using var stream = await content.ReadAsStreamAsync(cancellation);
        var read = await stream.ReadAtLeastAsync(answer, answer.Length, throwOnEndOfStream: false, cancellation);
        return read == answer.Length && answer.AsSpan(FrameHead).SequenceEqual(Serving.AsSpan(FrameHead));
    }

    /// <summary>A HealthCheckRequest: field 1 is the service.</summary>
    private HttpRequestMessage CreateGrpcCall()
    {
        var name = Encoding.UTF8.GetBytes(Target);
        using var message = new MemoryStream();
        if (name.Length > 0)
        {
            message.WriteByte(0x0a);
            var left = name.Length;
            for (; left > 0x7f; left >>= 7)
            {
                message.WriteByte((byte)(left | 0x80));
            }

            message.WriteByte((byte)left);
            message.Write(name);
        }

        var body = new byte[FrameHead + message.Length];
        BinaryPrimitives.WriteInt32BigEndian(body.AsSpan(1), (int)message.Length);
        message.ToArray().CopyTo(body, FrameHead);
        var request = new HttpRequestMessage(HttpMethod.Post, UriOf(GrpcMethod)) { Content = new ByteArrayContent(body) };
        request.Content.Headers.ContentType = new MediaTypeHeaderValue("application/grpc");
        request.Headers.TE.Add(new TransferCodingWithQualityHeaderValue("trailers"));
        return request;
    }
}
