using System.Globalization;
using System.Net;
using Konsul.Mesh.Model.Text;
using Konsul.Mesh.Telemetry.Families;

namespace Konsul.Mesh.Proxy.Core.AccessLogs;

/// <summary>What can be said of a request, by Envoy's names. What this proxy does not know is "-", as there.</summary>
internal static class AccessFields
{
    public static bool IsNumber(string name) => name is "RESPONSE_CODE" or "DURATION" or "BYTES_RECEIVED" or "BYTES_SENT";

    /// <param name="name">Of the operator.</param>
    /// <param name="argument">What stands in its brackets: for headers a name, or several of which the first that is there counts.</param>
    public static Func<AccessEntry, string?> Find(string name, string argument) => name switch
    {
        "START_TIME" => e => e.Start.UtcDateTime.ToString("yyyy-MM-dd'T'HH:mm:ss.fff'Z'", CultureInfo.InvariantCulture),
        "DURATION" => e => Text((long)e.Ended.Duration.TotalMilliseconds),
        "PROTOCOL" => e => e.Request.Protocol,
        "RESPONSE_CODE" => e => Text(e.Ended.Status),
        "RESPONSE_FLAGS" => e => e.Ended.Flag == ResponseFlag.None ? null : e.Ended.Flag.ToString(),
        "BYTES_RECEIVED" => e => Text(e.Ended.BytesReceived),
        "BYTES_SENT" => e => Text(e.Ended.BytesSent),
        "UPSTREAM_CLUSTER" => e => e.Ended.Cluster?.Model.Config.Name,
        "UPSTREAM_HOST" => UpstreamHost,
        "DOWNSTREAM_REMOTE_ADDRESS" => e => e.Request.Connection.Remote?.ToString(),
        "DOWNSTREAM_REMOTE_ADDRESS_WITHOUT_PORT" => e => (e.Request.Connection.Remote as IPEndPoint)?.Address.ToString(),
        "DOWNSTREAM_LOCAL_ADDRESS" => e => e.Request.Connection.Listener.Address.ToString(),
        "DOWNSTREAM_PEER_URI_SAN" => e => e.Request.Connection.Peer?.ToString(),
        "REQUESTED_SERVER_NAME" => e => e.Request.Connection.ServerName,
        "REQ" => Header(argument, OfRequest),
        "RESP" => Header(argument, header => e => e.Request.ResponseHeader(header)),
        _ => static _ => null,
    };

    private static Func<AccessEntry, string?> Header(string argument, Func<string, Func<AccessEntry, string?>> find) =>
        argument.Split('?', StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries)
            .Select(name => Redacted(name, find(name)))
            .DefaultIfEmpty(static _ => null).Aggregate((first, second) => e => first(e) ?? second(e));

    /// <summary>Only headers and the target can carry credentials. They are masked before the format truncates or escapes them.</summary>
    private static Func<AccessEntry, string?> Redacted(string header, Func<AccessEntry, string?> read) => Redactor.IsSecretName(header)
        ? e => read(e) is null ? null : Redactor.Mask
        : e => read(e) is { } value ? Redactor.Redact(value) : null;

    private static Func<AccessEntry, string?> OfRequest(string header) => header.ToUpperInvariant() switch
    {
        ":METHOD" => e => e.Request.Method,
        ":PATH" => e => e.Request.Target.Text,
        ":AUTHORITY" => e => e.Request.Header("Host"),
        ":SCHEME" => e => e.Request.Scheme,
        _ => e => e.Request.Header(header),
    };

    private static string? UpstreamHost(AccessEntry entry) =>
        entry.Ended.Endpoint?.Endpoint is { } asked ? string.Create(CultureInfo.InvariantCulture, $"{asked.Address}:{asked.Port}") : null;

    private static string Text(long number) => number.ToString(CultureInfo.InvariantCulture);
}
