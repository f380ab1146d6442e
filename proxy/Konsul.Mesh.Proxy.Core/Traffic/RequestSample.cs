using Konsul.Mesh.Telemetry.Families;

namespace Konsul.Mesh.Proxy.Core.Traffic;

/// <summary>What a traffic report counts of a completed request.</summary>
internal readonly record struct RequestSample(CallResult Result, ResponseFlag Flag, TimeSpan Duration, long Received, long Sent)
{
    public RequestOutcomes Outcomes { get; init; }

    public int Status { get; init; }

    public int? GrpcStatus { get; init; }

    /// <summary>Whether no proxy of the destination reports this outcome of an outbound request.</summary>
    public bool IsKnownOnlyHere { get; init; }

    /// <summary>The ID of the last endpoint tried; null for none.</summary>
    public string? Instance { get; init; }
}
