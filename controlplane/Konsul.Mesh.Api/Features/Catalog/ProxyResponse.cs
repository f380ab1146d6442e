using System.Collections.Immutable;
using System.Text.Json;
using Konsul.Mesh.Api.Json;
using Konsul.Mesh.Model;
using Konsul.Mesh.Model.Catalog;

namespace Konsul.Mesh.Api.Features.Catalog;

/// <summary>The <c>Proxy</c> of an instance; every instance has one in Consul's responses, empty for plain services.</summary>
internal static class ProxyResponse
{
    private static readonly ImmutableSortedDictionary<string, string> DefaultFields =
        ImmutableSortedDictionary<string, string>.Empty.Add("MeshGateway", "{}").Add("Expose", "{}");

    public static void Write(Utf8JsonWriter writer, ProxyRegistration? proxy)
    {
        writer.WriteStartObject();
        if (proxy is not null)
            WriteRegistration(writer, proxy);
        writer.WriteString("Mode", proxy?.Mode ?? "");
        foreach (var (field, json) in proxy is null ? DefaultFields : DefaultFields.SetItems(proxy.Kept))
        {
            writer.WritePropertyName(field);
            writer.WriteRawValue(json);
        }

        writer.WriteEndObject();
    }

    private static void WriteRegistration(Utf8JsonWriter writer, ProxyRegistration proxy)
    {
        writer.WriteNonEmpty("DestinationServiceName", proxy.DestinationServiceName);
        writer.WriteNonEmpty("DestinationServiceID", proxy.DestinationServiceId);
        writer.WriteNonEmpty(proxy.IsOnSocket ? "LocalServiceSocketPath" : "LocalServiceAddress", proxy.LocalServiceAddress);
        if (proxy.LocalServicePort > 0)
            writer.WriteNumber("LocalServicePort", proxy.LocalServicePort);
        if (proxy.ConfigJson.Length > 0)
        {
            writer.WritePropertyName("Config");
            writer.WriteRawValue(proxy.ConfigJson);
        }

        // Registrations that an earlier release stored have upstreams only in this form.
        if (proxy.Upstreams.Length > 0 && !proxy.Kept.ContainsKey(nameof(proxy.Upstreams)))
        {
            writer.WritePropertyName("Upstreams");
            writer.WriteList(proxy.Upstreams, WriteUpstream);
        }
    }

    private static void WriteUpstream(Utf8JsonWriter writer, Upstream upstream)
    {
        writer.WriteStartObject();
        writer.WriteString("DestinationType", "service");
        var (ns, name) = QualifiedName.Split(upstream.DestinationName);
        writer.WriteNonEmpty("DestinationNamespace", CatalogName.Marker(ns) ?? "");
        writer.WriteString("DestinationName", name);
        writer.WriteNonEmpty("DestinationPeer", upstream.DestinationPeer ?? "");
        writer.WriteNonEmpty("Datacenter", upstream.Datacenter);
        writer.WriteString("LocalBindAddress", upstream.LocalBindAddress);
        writer.WriteNumber("LocalBindPort", upstream.LocalBindPort);
        writer.WriteStartObject("Config");
        if (upstream.Protocol != ServiceProtocol.Auto)
            writer.WriteString("protocol", ProtocolWord(upstream.Protocol));
        writer.WriteNumber("connect_timeout_ms", upstream.ConnectTimeoutMs);
        writer.WriteEndObject();
        WriteEmpty(writer, "MeshGateway");
        writer.WriteEndObject();
    }

    private static string ProtocolWord(ServiceProtocol protocol) => protocol switch
    {
        ServiceProtocol.Http => "http",
        ServiceProtocol.Http2 => "http2",
        ServiceProtocol.Grpc => "grpc",
        _ => "tcp",
    };

    private static void WriteEmpty(Utf8JsonWriter writer, string name)
    {
        writer.WriteStartObject(name);
        writer.WriteEndObject();
    }
}
