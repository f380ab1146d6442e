using System.Globalization;
using System.Text.Json;
using Konsul.Mesh.Model.Catalog;
using Setting = System.Collections.Generic.KeyValuePair<string, System.Text.Json.JsonElement>;

namespace Konsul.Mesh.Model.ConfigEntries;

/// <summary>The sources of a proxy's <c>Config</c> map, shared by proxy configuration and <c>?merge-central-config</c>.</summary>
public static class ProxyConfigMap
{
    /// <summary>All settings in ascending precedence: proxy-defaults, service-defaults, the registration. A key may repeat.</summary>
    public static IReadOnlyList<Setting> Layered(ProxyRegistration proxy, ServiceDefaults? own, ProxyDefaults? common)
    {
        List<Setting> settings = common is null ? [] : [.. common.Config];
        AddText("protocol", own?.Protocol);
        AddText("balance_inbound_connections", own?.BalanceInboundConnections);
        AddNumber("max_inbound_connections", own?.MaxInboundConnections);
        AddNumber("local_connect_timeout_ms", own?.LocalConnectTimeoutMs);
        AddNumber("local_request_timeout_ms", own?.LocalRequestTimeoutMs);
        settings.AddRange(ProxyConfigValues.Of(proxy));
        return settings;

        void AddText(string name, string? value)
        {
            if (value is { Length: > 0 })
                settings.Add(new(name, JsonElement.Parse($"\"{JsonEncodedText.Encode(value)}\"")));
        }

        void AddNumber(string name, int? value)
        {
            if (value is > 0 and var number)
                settings.Add(new(name, JsonElement.Parse(number.ToString(CultureInfo.InvariantCulture))));
        }
    }
}
