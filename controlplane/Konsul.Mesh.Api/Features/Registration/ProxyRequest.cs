using System.Buffers;
using System.Collections.Immutable;
using System.Text;
using System.Text.Json;
using System.Text.Json.Serialization;
using Konsul.Mesh.Api.Json;
using Konsul.Mesh.Model.Catalog;
using Konsul.Mesh.Model.ConfigEntries;
using Konsul.Mesh.Model.Text;

namespace Konsul.Mesh.Api.Features.Registration;

/// <summary>The <c>Proxy</c> part of a registration.</summary>
public sealed class ProxyRequest : IHasFieldRules
{
    public string DestinationServiceName { get; init; } = "";

    [JsonPropertyName("DestinationServiceID")]
    public string DestinationServiceId { get; init; } = "";

    /// <summary>Empty: 127.0.0.1.</summary>
    public string LocalServiceAddress { get; init; } = "";

    public string LocalServiceSocketPath { get; init; } = "";

    /// <summary>0: the destination service's port.</summary>
    [JsonConverter(typeof(PortConverter))]
    public int LocalServicePort { get; init; }

    /// <summary>Empty, direct or transparent.</summary>
    public string Mode { get; init; } = "";

    public OpaqueConfig? Config { get; init; }

    public ImmutableArray<UpstreamRequest> Upstreams { get; init; } = [];

    public CaptureBlock TransparentProxy { get; init; } = new();

    [JsonConverter(typeof(RawObjectConverter))]
    public string MeshGateway { get; init; } = "{}";

    [JsonPropertyName(ExposedPaths.Field)]
    [JsonConverter(typeof(RawObjectConverter))]
    public string Expose { get; init; } = "{}";

    [JsonConverter(typeof(RawObjectConverter))]
    public string AccessLogs { get; init; } = "{}";

    FieldRules IHasFieldRules.FieldRules => new()
    {
        SnakeCase =
        [
            "destination_service_name", "destination_service_id", "local_service_address", "local_service_socket_path",
            "local_service_port", "transparent_proxy", "mesh_gateway", "access_logs",
        ],
        Unsupported = [new("LocalServicePorts", UnsupportedField.Enterprise), new("EnvoyExtensions", "put them in service-defaults")],
    };

    /// <summary>The upstreams of a proxy in namespace <paramref name="ns"/>, with qualified destinations.</summary>
    public ImmutableArray<Upstream> UpstreamsIn(string ns) => [.. Upstreams.Select(u => u.ToUpstream(ns))];

    /// <summary>The JSON of the blocks that are stored as they were sent, for a proxy in namespace <paramref name="ns"/>.</summary>
    public ImmutableSortedDictionary<string, string> KeptIn(string ns)
    {
        (string Field, string Json)[] blocks =
        [
            (nameof(TransparentProxy), TransparentProxy.Json),
            (nameof(MeshGateway), MeshGateway),
            (ExposedPaths.Field, Expose),
            (nameof(AccessLogs), AccessLogs),
        ];
        var kept = blocks.Where(block => block.Json is not "{}").ToImmutableSortedDictionary(block => block.Field, block => block.Json);
        if (Upstreams.IsEmpty)
            return kept;

        // Echo the upstreams as sent. A client that diffs them would re-register forever if defaults were added.
        var buffer = new ArrayBufferWriter<byte>(256);
        using (var writer = new Utf8JsonWriter(buffer, JsonOutput.Compact))
        {
            writer.WriteList(Upstreams, (w, u) => u.Write(w, ns));
        }

        return kept.SetItem(nameof(ProxyRegistration.Upstreams), Encoding.UTF8.GetString(buffer.WrittenSpan));
    }

    public sealed class CaptureBlock : IHasFieldRules
    {
        /// <summary>0: taken from config entries.</summary>
        [JsonConverter(typeof(PortConverter))]
        public int OutboundListenerPort { get; init; }

        public string Json { get; init; } = "{}";

        FieldRules IHasFieldRules.FieldRules => new()
        {
            SnakeCase = ["outbound_listener_port"],
            Ignored = ["DialedDirectly", "dialed_directly"],
            JsonProperty = nameof(Json),
        };
    }
}
