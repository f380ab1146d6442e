using System.Globalization;
using Grpc.Core;

namespace Konsul.Mesh.Wire.Streaming;

/// <summary>A refusal that says when to try again (gRFC A6).</summary>
public static class RetryPushback
{
    private const string Trailer = "grpc-retry-pushback-ms";
    private const int MaxMs = 60_000;

    public static RpcException Refusal(string reason, TimeSpan delay) => new(
        new Status(StatusCode.ResourceExhausted, reason),
        new Metadata { { Trailer, ((int)delay.TotalMilliseconds).ToString(CultureInfo.InvariantCulture) } });

    public static TimeSpan? DelayOf(RpcException error) =>
        int.TryParse(error.Trailers.GetValue(Trailer), NumberStyles.None, CultureInfo.InvariantCulture, out var ms)
            ? TimeSpan.FromMilliseconds(Math.Min(ms, MaxMs))
            : null;
}
