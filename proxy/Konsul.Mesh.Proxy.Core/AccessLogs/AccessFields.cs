using System.Globalization;
using System.Net;
using Konsul.Mesh.Model.Text;
using Konsul.Mesh.Telemetry.Families;

namespace Konsul.Mesh.Proxy.Core.AccessLogs;

/// <summary>The access log's operators, by Envoy's names. Unknown and inapplicable ones print "-", as in Envoy.</summary>
internal static class AccessFields
{
    public static bool IsNumber(string name) => name is "RESPONSE_CODE" or "DURATION" or "BYTES_RECEIVED" or "BYTES_SENT";

    /// <param name="argument">
    /// The text in parentheses. For headers, a name or a list of alternatives; the first one present is used.
    /// </param>
    public static Func<AccessEntry, string?> Find(string name, string argument) => name switch
    {
        "START_TIME" => e => e.Start.UtcDateTime.ToString("yyyy-MM-dd'T'HH:mm:ss.fff'Z'", CultureInfo.InvariantCulture),
        "DURATION" => e => Text((long)e.Duration.TotalMilliseconds),
        "PROTOCOL" => e => e.Request?.Protocol ?? "TCP",
        "RESPONSE_CODE" => e => Text(e.Status),
        "RESPONSE_FLAGS" => e => e.Flag == ResponseFlag.None ? null : e.Flag.ToString(),
        "BYTES_RECEIVED" => e => Text(e.BytesReceived),
        "BYTES_SENT" => e => Text(e.BytesSent),
        "UPSTREAM_CLUSTER" => e => e.Cluster?.Model.Config.Name,
        "UPSTREAM_HOST" => e => e.UpstreamHost,
        "DOWNSTREAM_REMOTE_ADDRESS" => e => e.Remote?.ToString(),
        "DOWNSTREAM_REMOTE_ADDRESS_WITHOUT_PORT" => e => (e.Remote as IPEndPoint)?.Address.ToString(),
        "DOWNSTREAM_LOCAL_ADDRESS" => e => e.Listener.Address.ToString(),
        "DOWNSTREAM_PEER_URI_SAN" => e => e.Connection?.Peer?.ToString(),
        "REQUESTED_SERVER_NAME" => e => e.ServerName is { } untrusted ? DisplayText.Of(untrusted, 256) : e.Connection?.ServerName,
        "TRACE_ID" => e => e.Request?.TraceId,
        "INSTANCE_ID" => e => e.InstanceId,
        "REQ" => Header(argument, OfRequest),
        "RESP" => Header(argument, header => e => e.Request?.ResponseHeader(header)),
        _ => static _ => null,
    };

    /// <summary>Only headers and the target can carry credentials. They are masked before anything truncates or escapes them.</summary>
    public static string Redact(string value, bool isSecret) => isSecret ? Redactor.Mask : Redactor.Redact(value);

    private static Func<AccessEntry, string?> Header(string argument, Func<string, Func<AccessEntry, string?>> find) =>
        argument.Split('?', StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries)
            .Select(name => Redacted(name, find(name)))
            .DefaultIfEmpty(static _ => null).Aggregate((first, second) => e => first(e) ?? second(e));

    private static Func<AccessEntry, string?> Redacted(string header, Func<AccessEntry, string?> read)
    {
        var isSecret = Redactor.IsSecretName(header);
        return e => read(e) is { } value ? Redact(value, isSecret) : null;
    }

    private static Func<AccessEntry, string?> OfRequest(string header) => header.ToUpperInvariant() switch
    {
        ":METHOD" => e => e.Request?.Method,
        ":PATH" => e => e.Request?.Target.Text,
        ":AUTHORITY" => e => e.Request?.Header("Host"),
        ":SCHEME" => e => e.Request?.Scheme,
        _ => e => e.Request?.Header(header),
    };

    private static string Text(long number) => number.ToString(CultureInfo.InvariantCulture);
}
