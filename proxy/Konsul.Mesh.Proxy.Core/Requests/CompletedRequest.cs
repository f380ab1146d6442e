using Konsul.Mesh.Proxy.Core.Clusters;
using Konsul.Mesh.Proxy.Core.Configuration;
using Konsul.Mesh.Telemetry.Families;

namespace Konsul.Mesh.Proxy.Core.Requests;

/// <summary>The data of a completed request for metrics and the access log.</summary>
/// <param name="Request">Valid until the next request on its connection or stream.</param>
/// <param name="Lane">The data path on which it ended.</param>
internal readonly record struct CompletedRequest(IRequestView Request, Lane Lane, TimeSpan Duration, int Status, ResponseFlag Flag)
{
    /// <summary>The size of the request body.</summary>
    public long BytesReceived { get; init; }

    /// <summary>The size of the response body.</summary>
    public long BytesSent { get; init; }

    /// <summary>Null unless it is gRPC.</summary>
    public int? GrpcStatus { get; init; }

    /// <summary>The routed cluster; null for a request to the local app.</summary>
    public ClusterState? Cluster { get; init; }

    /// <summary>The cluster under which it is reported. It differs from the routed one after a failover, and during a trial.</summary>
    public ClusterState? Called { get; init; }

    /// <summary>The last endpoint tried; null for none.</summary>
    public EndpointState? Endpoint { get; init; }

    /// <summary>Whether an upstream's response had begun.</summary>
    public bool HasResponse { get; init; }

    /// <summary>For a stream, the time until its response began. Its lifetime says nothing about the service's speed.</summary>
    public TimeSpan? StreamLatency { get; init; }

    /// <summary>Those of the bytes that were not counted while it was open.</summary>
    public ByteCounts UnreportedBytes { get; init; }

    /// <summary>Whether it was upgraded, and the destination then ended it abnormally. A response that breaks off is an error.</summary>
    public bool IsCut { get; init; }

    /// <summary>Whether an attempt failed and was followed by another.</summary>
    public bool IsRetried { get; init; }

    /// <summary>Whether a traffic report has counted it while it was open.</summary>
    public bool IsOverdue { get; init; }

    /// <summary>Whether <see cref="Flag"/> came with the response of a peer.</summary>
    public bool IsPeerFlag { get; init; }
}
