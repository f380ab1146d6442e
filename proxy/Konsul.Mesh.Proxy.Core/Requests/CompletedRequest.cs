using Konsul.Mesh.Proxy.Core.Clusters;
using Konsul.Mesh.Proxy.Core.Configuration;
using Konsul.Mesh.Telemetry.Families;

namespace Konsul.Mesh.Proxy.Core.Requests;

/// <summary>The data of a completed request for metrics and the access log.</summary>
/// <param name="Request">Good until the next one of its connection or stream.</param>
/// <param name="Lane">In which it ended.</param>
/// <param name="Duration">Since it came.</param>
/// <param name="Status">Of its response.</param>
/// <param name="Flag">What the proxy has to say about that.</param>
internal readonly record struct CompletedRequest(IRequestView Request, Lane Lane, TimeSpan Duration, int Status, ResponseFlag Flag)
{
    /// <summary>The size of the request body.</summary>
    public long BytesReceived { get; init; }

    /// <summary>The size of the response body.</summary>
    public long BytesSent { get; init; }

    /// <summary>Null unless it is gRPC.</summary>
    public int? GrpcStatus { get; init; }

    /// <summary>Where it was routed; null for a request to the app beside the proxy.</summary>
    public ClusterState? Cluster { get; init; }

    /// <summary>The last instance that was asked; null for none.</summary>
    public EndpointState? Endpoint { get; init; }
}
