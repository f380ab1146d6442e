namespace Konsul.Mesh.Contracts.Traffic;

/// <summary>The protocols as which a proxy handles calls.</summary>
public static class CallProtocol
{
    /// <summary>The protocol was not determined.</summary>
    public const string Auto = "auto";

    /// <summary>The proxy forwarded a connection without reading it.</summary>
    public const string Tcp = "tcp";

    /// <summary>The calls were HTTP requests.</summary>
    public const string Http = "http";

    /// <summary>The calls were HTTP/2 requests.</summary>
    public const string Http2 = "http2";

    /// <summary>The calls were gRPC calls.</summary>
    public const string Grpc = "grpc";
}
