using System.Globalization;
using System.Text;
using System.Text.Json;
using System.Text.Json.Serialization.Metadata;
using Konsul.Mesh.Model.Catalog;
using Konsul.Mesh.Model.ConfigEntries.Parts;
using Setting = System.Collections.Generic.KeyValuePair<string, System.Text.Json.JsonElement>;

namespace Konsul.Mesh.Model.ConfigEntries;

/// <summary>
/// Reads the parts of a proxy registration that are stored as raw JSON. An invalid part counts as unset, because earlier releases
/// stored them without validation.
/// </summary>
public static class ProxyConfigValues
{
    /// <summary>The members of <c>Proxy.Config</c>.</summary>
    public static IEnumerable<Setting> Of(ProxyRegistration proxy) => Members(Parse(proxy.ConfigJson));

    /// <summary>Consul's maps are weakly typed: 80, 80.0 and "80" are the same. Null for anything else.</summary>
    public static int? Integer(JsonElement value) =>
        value.ValueKind is JsonValueKind.Number or JsonValueKind.String
        && double.TryParse(value.ToString(), NumberStyles.Float, CultureInfo.InvariantCulture, out var number)
        && double.IsInteger(number) && Math.Abs(number) <= int.MaxValue
            ? (int)number
            : null;

    /// <summary>The mode in <c>Proxy.MeshGateway</c>; empty if unset.</summary>
    public static string MeshGatewayMode(ProxyRegistration proxy) =>
        TryRead(Kept(proxy, "MeshGateway"), ConfigEntryJson.Default.MeshGatewayConfig) is { Mode: "none" or "local" or "remote" } gateway
            ? gateway.Mode
            : "";

    /// <summary>The <c>limits</c> and <c>passive_health_check</c> of each upstream, in the order of the registration's upstreams.</summary>
    public static IEnumerable<UpstreamSettings> Upstreams(ProxyRegistration proxy) => UpstreamMaps(proxy).Select(map => new UpstreamSettings
    {
        Limits = TryRead(Member(map, "limits"), ConfigEntryJson.Default.ConnectionLimits),
        PassiveHealthCheck = TryRead(Member(map, "passive_health_check"), ConfigEntryJson.Default.PassiveHealthCheck) is { } check
            && check is not ({ EnforcingConsecutive5xx: > 100 } or { MaxEjectionPercent: > 100 })
            && check is { FailurePercent: <= 100, MinSuccessPercent: <= 100 }
                ? check
                : null,
    });

    internal static IEnumerable<JsonElement> UpstreamMaps(ProxyRegistration proxy) =>
        Kept(proxy, "Upstreams") is { ValueKind: JsonValueKind.Array } list ? list.EnumerateArray().Select(u => Member(u, "Config")) : [];

    internal static JsonElement Kept(ProxyRegistration proxy, string field) => Parse(proxy.Kept.GetValueOrDefault(field, ""));

    internal static IEnumerable<Setting> Members(JsonElement map) =>
        map.ValueKind == JsonValueKind.Object ? map.EnumerateObject().Select(member => new Setting(member.Name, member.Value)) : [];

    /// <summary>HCL decoders turn a block inside a map into a list of one object.</summary>
    /// <exception cref="ConfigEntryException">The value does not fit the type.</exception>
    internal static T Read<T>(JsonElement value, JsonTypeInfo<T> type, string path) => ConfigEntryReader.ReadForm(
        Encoding.UTF8.GetBytes((value.ValueKind == JsonValueKind.Array && value.GetArrayLength() == 1 ? value[0] : value).GetRawText()),
        type, path);

    internal static T? TryRead<T>(JsonElement value, JsonTypeInfo<T> type)
        where T : class
    {
        try
        {
            return value.ValueKind is JsonValueKind.Object or JsonValueKind.Array ? Read(value, type, "") : null;
        }
        catch (ConfigEntryException)
        {
            return null;
        }
    }

    private static JsonElement Member(JsonElement map, string name) => Members(map).LastOrDefault(member => member.Key == name).Value;

    private static JsonElement Parse(string json)
    {
        try
        {
            return json.Length > 0 ? JsonElement.Parse(json) : default;
        }
        catch (JsonException)
        {
            return default;
        }
    }
}
