namespace Konsul.Mesh.Proxy.Core.Resilience;

/// <summary>Whether a request may safely be sent twice (RFC 9110 section 9.2).</summary>
internal enum Idempotency
{
    /// <summary>Perhaps harm: POST, PATCH and what nobody knows.</summary>
    Never,

    /// <summary>gRPC has one method for all: only a rule that names a gRPC condition knows better.</summary>
    Grpc,

    /// <summary>The same as doing it once: PUT, DELETE, and whatever carries an Idempotency-Key.</summary>
    Idempotent,

    /// <summary>Nothing: GET, HEAD, OPTIONS, TRACE.</summary>
    Safe,
}
