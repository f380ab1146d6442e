using System.Collections.Immutable;
using System.Text;
using System.Text.Json;
using Konsul.Mesh.Model.Catalog;
using Konsul.Mesh.Model.Chains;
using Konsul.Mesh.Model.ConfigEntries;
using Konsul.Mesh.State;
using Konsul.Mesh.State.Events;

namespace Konsul.Mesh.Server.Features.Catalog;

/// <summary>
/// <c>?merge-central-config</c>: what a sidecar or gateway runs with. Its registration says it; where that says nothing the entry about its service does,
/// and at last the one about all. What entries say about single upstreams is in the discovery chain.
/// </summary>
internal static class CentralConfig
{
    private const string Flag = "merge-central-config";
    private static readonly JsonElement Nothing = JsonElement.Parse("{}");

    /// <summary>A change of none of these changes what is merged.</summary>
    public static IReadOnlyList<Topic> Topics { get; } = [Topic.ConfigEntries(ServiceDefaults.KindWord), Topic.ConfigEntries(ProxyDefaults.KindWord)];

    public static ulong Index(StateView view) => Math.Max(view.Config.IndexOf(ServiceDefaults.KindWord), view.Config.IndexOf(ProxyDefaults.KindWord));

    public static bool IsWanted(Http.QueryParameters query) => query.Has(Flag);

    public static ServiceInstance Merge(IConfigEntrySet entries, ServiceInstance instance)
    {
        if (instance.Proxy is not { } proxy)
            return instance;
        var service = proxy.DestinationServiceName.Length > 0 ? proxy.DestinationServiceName : instance.Name;
        var (own, common) = (entries.Defaults(service), entries.ProxyDefaults());
        var kept = proxy.Kept;
        Keep("MeshGateway", own?.MeshGateway, common?.MeshGateway);
        Keep(ExposedPaths.Field, own?.Expose, common?.Expose);
        Keep("TransparentProxy", own?.TransparentProxy, common?.TransparentProxy);
        Keep("AccessLogs", common?.AccessLogs, null);
        return instance with
        {
            Proxy = proxy with
            {
                Mode = new[] { proxy.Mode, own?.Mode, common?.Mode }.FirstOrDefault(m => m is { Length: > 0 }) ?? "",
                ConfigJson = Config(proxy.ConfigJson, own, common),
                Kept = kept,
            },
        };

        void Keep<T>(string field, T? ofService, T? ofAll)
            where T : class
        {
            if (!kept.ContainsKey(field) && (ofService ?? ofAll) is { } part)
                kept = kept.Add(field, Text(w => ConfigEntryWriter.WritePart(w, part)));
        }
    }

    private static string Config(string registered, ServiceDefaults? own, ProxyDefaults? common)
    {
        var values = new SortedDictionary<string, Action<Utf8JsonWriter>>(StringComparer.Ordinal);
        foreach (var (name, value) in common?.Config ?? ImmutableSortedDictionary<string, JsonElement>.Empty)
            values[name] = value.WriteTo;
        SetText("protocol", own?.Protocol);
        SetText("balance_inbound_connections", own?.BalanceInboundConnections);
        SetNumber("max_inbound_connections", own?.MaxInboundConnections);
        SetNumber("local_connect_timeout_ms", own?.LocalConnectTimeoutMs);
        SetNumber("local_request_timeout_ms", own?.LocalRequestTimeoutMs);
        foreach (var member in (registered.Length > 0 ? JsonElement.Parse(registered) : Nothing).EnumerateObject())
            values[member.Name] = member.Value.WriteTo;
        return values.Count == 0 ? "" : Text(w =>
        {
            w.WriteStartObject();
            foreach (var (name, write) in values)
            {
                w.WritePropertyName(name);
                write(w);
            }

            w.WriteEndObject();
        });

        void SetText(string name, string? value)
        {
            if (value is { Length: > 0 })
                values[name] = w => w.WriteStringValue(value);
        }

        void SetNumber(string name, int? value)
        {
            if (value is > 0 and var number)
                values[name] = w => w.WriteNumberValue(number);
        }
    }

    private static string Text(Action<Utf8JsonWriter> write)
    {
        using var buffer = new MemoryStream();
        using (var writer = new Utf8JsonWriter(buffer))
        {
            write(writer);
        }

        return Encoding.UTF8.GetString(buffer.GetBuffer(), 0, (int)buffer.Length);
    }
}
