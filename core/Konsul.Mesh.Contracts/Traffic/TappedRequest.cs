using System.Collections.ObjectModel;
using System.ComponentModel.DataAnnotations;
using System.Text.Json.Serialization;

namespace Konsul.Mesh.Contracts.Traffic;

/// <summary>One sampled request or TCP connection.</summary>
public sealed record TappedRequest
{
    /// <summary>The request started at this time.</summary>
    public DateTimeOffset Time { get; set; }

    /// <summary>This is the ID of the proxy that saw it.</summary>
    public string Proxy { get; set; } = "";

    /// <summary>This says whether that proxy received the request or sent it.</summary>
    [AllowedValues(TapDirection.Inbound, TapDirection.Outbound)]
    public string Direction { get; set; } = "";

    /// <summary>This is the calling service. It is empty for clients without a mesh identity.</summary>
    public string Source { get; set; } = "";

    /// <summary>This is the called service or host.</summary>
    public string Destination { get; set; } = "";

    /// <summary>The proxy handled the call as this protocol.</summary>
    [AllowedValues(CallProtocol.Auto, CallProtocol.Tcp, CallProtocol.Http, CallProtocol.Http2, CallProtocol.Grpc)]
    public string Protocol { get; set; } = "";

    /// <summary>This is the HTTP method, or empty for a connection.</summary>
    public string Method { get; set; } = "";

    /// <summary>This is the path with its query, or empty for a connection.</summary>
    public string Path { get; set; } = "";

    /// <summary>This is the HTTP status, or 0 if there was none.</summary>
    public long Status { get; set; }

    /// <summary>This is the gRPC status code, or null if there was none.</summary>
    public long? GrpcStatus { get; set; }

    /// <summary>This response flag says why the proxy ended or refused the call. It is empty otherwise.</summary>
    public string Flag { get; set; } = "";

    /// <summary>The call took this many milliseconds.</summary>
    public double DurationMs { get; set; }

    /// <summary>The caller sent this many bytes.</summary>
    public ulong RequestBytes { get; set; }

    /// <summary>The caller received this many bytes.</summary>
    public ulong ResponseBytes { get; set; }

    /// <summary>This is the instance that an outbound request called.</summary>
    public string Upstream { get; set; } = "";

    /// <summary>This is the ID of the request's trace, or empty without one.</summary>
    [JsonPropertyName("TraceID")]
    public string TraceId { get; set; } = "";

    /// <summary>These are the request headers, with credentials redacted. They are empty without the parameter `headers`.</summary>
    public IReadOnlyDictionary<string, string> Headers { get; set; } = ReadOnlyDictionary<string, string>.Empty;

    /// <summary>This counts the matching requests that were left out since the previous line.</summary>
    public ulong Skipped { get; set; }
}
