using System.Collections.Frozen;
using System.Globalization;
using System.Net;
using Konsul.Mesh.Http.Messages;
using Konsul.Mesh.Model.Snapshots;
using Konsul.Mesh.Proxy.Core.HttpRules;

namespace Konsul.Mesh.Proxy.Core.Resilience;

/// <summary>
/// A compiled <see cref="RetryPolicy"/>. Unprocessed requests are always retriable, as are safe methods after a reset. Rules add response
/// statuses, timeouts and idempotent methods. No rule retries a non-idempotent POST that may have been processed.
/// </summary>
internal sealed class RetryRules
{
    private const string IdempotencyKey = "Idempotency-Key";
    private static readonly FrozenDictionary<string, int> GrpcCodes = new Dictionary<string, int>
    {
        ["cancelled"] = 1,
        ["deadline-exceeded"] = 4,
        ["resource-exhausted"] = 8,
        ["internal"] = 13,
        ["unavailable"] = 14,
    }.ToFrozenDictionary(StringComparer.Ordinal);

    private readonly FrozenSet<int> _statuses;
    private readonly FrozenSet<int> _grpc;
    private readonly bool _broken;

    private RetryRules(RetryPolicy policy)
    {
        MaxRetries = policy.NumRetries > 0 ? policy.NumRetries : null;
        PerTryTimeout = policy.PerTryTimeout;
        var on = policy.On.IsDefault ? [] : policy.On;
        _grpc = on.Where(GrpcCodes.ContainsKey).Select(c => GrpcCodes[c]).ToFrozenSet();
        _statuses = (policy.OnStatusCodes.IsDefault ? [] : policy.OnStatusCodes).Concat(on.SelectMany(Statuses)).ToFrozenSet();
        _broken = on.Any(c => c is "5xx" or "gateway-error" or "reset");
    }

    /// <summary>Attempts after the first; null for the proxy's default.</summary>
    public int? MaxRetries { get; }

    /// <summary>Zero for none.</summary>
    public TimeSpan PerTryTimeout { get; }

    public static RetryRules Of(RetryPolicy policy) => new(policy);

    public static Idempotency Of(string method, IHeaderReader request, bool isGrpc) => method switch
    {
        _ when HttpSyntax.IsSafe(method) => Idempotency.Safe,
        "PUT" or "DELETE" => Idempotency.Idempotent,
        _ when request.Header(IdempotencyKey).Count > 0 => isGrpc ? Idempotency.IdempotentGrpc : Idempotency.Idempotent,
        _ => isGrpc ? Idempotency.Grpc : Idempotency.Never,
    };

    public bool Allow(AttemptOutcome outcome, Idempotency request) => outcome switch
    {
        AttemptOutcome.Unsent or AttemptOutcome.Unprocessed or AttemptOutcome.Shed or AttemptOutcome.RetriableResponse => true,
        AttemptOutcome.Reset or AttemptOutcome.TimedOut => request switch
        {
            Idempotency.Safe => true,
            Idempotency.Idempotent => _broken,
            Idempotency.IdempotentGrpc => _broken || Allow(outcome, Idempotency.Grpc),
            Idempotency.Grpc => _grpc.Contains(GrpcCodes[outcome == AttemptOutcome.Reset ? "unavailable" : "deadline-exceeded"]),
            _ => false,
        },
        _ => false,
    };

    public bool IsRetriableStatus(int status) => _statuses.Contains(status);

    /// <summary>Applies to the status of a trailers-only gRPC response.</summary>
    public bool IsRetriableGrpcStatus(int? status) => status is { } code && _grpc.Contains(code);

    /// <summary>Classifies a response by its headers.</summary>
    /// <returns><see cref="AttemptOutcome.Final"/> if the response should be forwarded.</returns>
    public AttemptOutcome Classify(int status, string? flags, int? grpcStatus, Idempotency request)
    {
        // Only the peer's sidecar can set the flags: they are stripped from app responses.
        if (flags is not null)
        {
            return flags switch
            {
                // Connect failure, no healthy endpoint, lack of memory, no route or no identity.
                "UF" or "UH" or "OM" or "NR" or "NI" => AttemptOutcome.Unprocessed,
                "UO" => AttemptOutcome.Shed,
                "UC" when Allow(AttemptOutcome.Reset, request) => AttemptOutcome.Reset,
                _ => AttemptOutcome.Final,
            };
        }

        return request switch
        {
            Idempotency.Grpc or Idempotency.IdempotentGrpc when IsRetriableGrpcStatus(grpcStatus) => AttemptOutcome.RetriableResponse,
            Idempotency.Grpc or Idempotency.Never => AttemptOutcome.Final,
            _ => IsRetriableStatus(status) ? AttemptOutcome.RetriableResponse : AttemptOutcome.Final,
        };
    }

    /// <summary>A status in the headers marks a trailers-only response: the call produced no message.</summary>
    public static int? GrpcStatusOf(FieldList response) =>
        response.ValueOf("grpc-status") is { } status && int.TryParse(status, NumberStyles.None, CultureInfo.InvariantCulture, out var code)
            ? code
            : null;

    private static IEnumerable<int> Statuses(string condition) => condition switch
    {
        "5xx" => Enumerable.Range(500, 100),
        "gateway-error" => [(int)HttpStatusCode.BadGateway, (int)HttpStatusCode.ServiceUnavailable, (int)HttpStatusCode.GatewayTimeout],
        "retriable-4xx" => [(int)HttpStatusCode.Conflict],
        _ => [],
    };
}
