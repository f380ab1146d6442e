using Konsul.Mesh.Bench.Certificates;

namespace Konsul.Mesh.Bench.Pairs;

/// <summary>The source retries status 500 once. The destination denies its caller one path, and limits another to one request.</summary>
internal static class IncidentRules
{
    public const string DeniedPath = "/api/admin";
    public const string LimitedPath = "/api/search";

    public const string HaProxyOutbound = """
        retries 1
          retry-on conn-failure 500
        """;

    /// <summary>Unlike <c>deny</c>, <c>return</c> keeps the connection open.</summary>
    public const string HaProxyInbound = $"""
        stick-table type integer size 1 expire 1h store http_req_rate(1h)
          acl caller ssl_c_s_dn(cn) -m str {MeshCertificates.ClientName}
          acl denied path_beg {DeniedPath}
          acl limited path_beg {LimitedPath}
          acl exhausted sc_http_req_rate(0) gt 1
          http-request return status 403 content-type text/plain string "access denied" if denied caller
          http-request track-sc0 int(1) if limited
          http-request return status 429 content-type text/plain string "too many requests" hdr retry-after 3600 if exhausted
        """;

    public static readonly string[] ConfigEntries =
    [
        """{"Kind": "service-router", "Name": "api", "Routes": [{"Destination": {"NumRetries": 1, "RetryOnStatusCodes": [500]}}]}""",
        $$"""
        {"Kind": "service-intentions", "Name": "api", "Sources": [{"Name": "web", "Permissions": [
          {"HTTP": {"PathPrefix": "{{DeniedPath}}"}, "Action": "deny"}, {"HTTP": {"PathPrefix": "/"}, "Action": "allow"}]}]}
        """,
        $$"""
        {"Kind": "rate-limit", "Name": "api", "Limits": [
          {"Name": "search", "Match": {"PathPrefix": "{{LimitedPath}}"}, "Limit": 1, "Window": "1h", "Mode": "local"}]}
        """,
    ];
}
