using System.Collections.Frozen;
using Konsul.Mesh.Api.Http;
using Konsul.Mesh.Contracts.Routes;

namespace Konsul.Mesh.Server.Features.Audit;

/// <summary>
/// Which requests are recorded. Denials and requests that commit a command always are. So is every method that is not a read, unless it
/// is listed here: a new route is audited by default.
/// </summary>
internal static class AuditPolicy
{
    private const string Snapshot = "/v1/snapshot";

    /// <summary>Heartbeats, and reads that are sent as POST.</summary>
    private static readonly FrozenSet<string> QuietRoutes = FrozenSet.Create(
        StringComparer.Ordinal,
        "/v1/agent/check/pass/", "/v1/agent/check/warn/", "/v1/agent/check/fail/", "/v1/agent/check/update/", "/v1/session/renew/",
        "/v1/coordinate/update", "/v1/internal/agent/sync", "/v3/lease/keepalive",
        "/v1/internal/federation/greet", "/v1/internal/federation/status", "/v1/internal/federation/trust",
        "/v1/internal/federation/tokens",
        "/v1/internal/federation/dns", "/v1/internal/federation/query", "/v1/internal/federation/rollout-sample", "/v1/internal/agent/dns",
        "/v1/internal/federation/rollout-forecast", "/v1/internal/acl/authorize",
        "/v1/agent/connect/authorize", "/v1/discovery-chain/", RehearsalRoutes.Rehearse.Path,
        "/v3/kv/range", "/v3/watch", "/v3/lease/timetolive", "/v3/kv/lease/timetolive", "/v3/lease/leases", "/v3/kv/lease/leases");

    public static bool IsRead(string method) => method is "GET" or "LIST" or "HEAD" or "OPTIONS";

    public static bool IsAboutTokens(string path) =>
        path.StartsWith("/v1/acl/", StringComparison.Ordinal) || path.StartsWith("/v1/auth/", StringComparison.Ordinal);

    public static bool IsSensitive(ApiRoute route) => route.Sensitive || route.Pattern == Snapshot || IsAboutTokens(route.Pattern);

    /// <summary>Whether a sensitive request is recorded before its handler runs: it writes, or streams its response.</summary>
    /// <remarks>A GET of database credentials creates a user.</remarks>
    public static bool IsRecordedFirst(ApiRoute route, string method) =>
        !IsRead(method) || route.Pattern is Snapshot or "/v1/database/creds/" || route.Pattern == SnapshotRoutes.Download.Prefix;

    /// <summary>Two reads count: one returns a certificate, and the other replicates tokens to another datacenter.</summary>
    public static bool IsRecorded(ApiRoute route, string method) => IsRead(method)
        ? route.Pattern is "/v1/agent/connect/ca/leaf/" or "/v1/internal/federation/records"
        : !QuietRoutes.Contains(route.Pattern);

    /// <param name="method">The full name of a unary gRPC method.</param>
    public static bool IsRecorded(string method) => method.AsSpan(method.LastIndexOf('/') + 1)
        is not ("Range" or "LeaseTimeToLive" or "LeaseLeases" or "GetTrustBundle");
}
