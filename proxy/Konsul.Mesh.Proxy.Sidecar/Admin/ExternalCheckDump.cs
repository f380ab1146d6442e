using System.Text.Json.Nodes;
using Konsul.Mesh.Model.ConfigEntries;
using Konsul.Mesh.Model.Snapshots;

namespace Konsul.Mesh.Proxy.Sidecar.Admin;

/// <summary>The authorization checks in <c>/config_dump</c>, without header values, which may be credentials.</summary>
internal static class ExternalCheckDump
{
    public static IEnumerable<JsonObject> Of(ProxySnapshot snapshot) =>
        (snapshot.Gateway?.Checks ?? snapshot.Intentions.Checks).Select(check => Of(snapshot.Service, check)).Concat(
            snapshot.OutsideIntentions.OrderBy(s => s.Key, StringComparer.Ordinal).SelectMany(s => s.Value.Checks, (s, c) => Of(s.Key, c)));

    private static JsonObject Of(string service, ExternalCheck check) => new()
    {
        ["service"] = service,
        ["entry"] = check.IsMeshWide ? ProxyDefaults.KindWord : ServiceDefaults.KindWord,
        ["protocol"] = check.IsGrpc ? "grpc" : "http",
        ["target"] = check.Target,
        ["timeoutMs"] = (long)check.Timeout.TotalMilliseconds,
        ["statusOnError"] = check.StatusOnError,
        ["failureModeAllow"] = check.FailureModeAllow,
        ["maxRequestBytes"] = check.MaxRequestBytes,
        ["error"] = check.Error?.Message,
    };
}
