namespace Konsul.Mesh.Proxy.Core.Resilience;

/// <summary>Whether a request may safely be sent twice (RFC 9110 section 9.2).</summary>
internal enum Idempotency
{
    /// <summary>Not idempotent: POST, PATCH and unknown methods.</summary>
    Never,

    /// <summary>gRPC always uses POST, so only a retry rule with a gRPC condition marks a call as repeatable.</summary>
    Grpc,

    /// <summary>PUT, DELETE and requests with an Idempotency-Key.</summary>
    Idempotent,

    /// <summary>A gRPC call with an Idempotency-Key: both the gRPC and the HTTP conditions apply.</summary>
    IdempotentGrpc,

    /// <summary>No side effects: GET, HEAD, OPTIONS, TRACE.</summary>
    Safe,
}
