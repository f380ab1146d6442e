using System.Buffers;
using System.Collections.Immutable;
using System.Text;
using System.Text.Json;
using Konsul.Mesh.Api.Errors;
using Konsul.Mesh.Api.Json;
using Konsul.Mesh.Model;
using Konsul.Mesh.Model.Catalog;
using Konsul.Mesh.Model.ConfigEntries;

namespace Konsul.Mesh.Api.Features.Registration;

/// <summary>
/// The <c>Proxy</c> part of a registration. <c>Config</c> is opaque and stored whole; only its <c>protocol</c> is interpreted.
/// </summary>
public sealed class ProxyRequest
{
    private const int DefaultConnectTimeoutMs = 5000;

    private ImmutableArray<UpstreamBody> _upstreams = [];

    public string DestinationServiceName { get; private set; } = "";

    public string DestinationServiceId { get; private set; } = "";

    /// <summary>Empty: 127.0.0.1.</summary>
    public string LocalServiceAddress { get; private set; } = "";

    public string LocalServiceSocketPath { get; private set; } = "";

    /// <summary>0: the destination service's port.</summary>
    public int LocalServicePort { get; private set; }

    public ServiceProtocol Protocol { get; private set; }

    public string ConfigJson { get; private set; } = "";

    /// <summary>Empty, direct or transparent.</summary>
    public string Mode { get; private set; } = "";

    /// <summary>0: taken from config entries.</summary>
    public int OutboundListenerPort { get; private set; }

    public ImmutableSortedDictionary<string, string> Kept { get; private set; } = ImmutableSortedDictionary<string, string>.Empty;

    public static JsonShape<ProxyRequest> Shape { get; } = new JsonShape<ProxyRequest>(() => new ProxyRequest())
        .Add("DestinationServiceName", static (ref r, d, p) => d.DestinationServiceName = JsonValues.String(ref r, p), "destination_service_name")
        .Add("DestinationServiceID", static (ref r, d, p) => d.DestinationServiceId = JsonValues.String(ref r, p), "destination_service_id")
        .Add("LocalServiceAddress", static (ref r, d, p) => d.LocalServiceAddress = JsonValues.String(ref r, p), "local_service_address")
        .Add("LocalServicePort", static (ref r, d, p) => d.LocalServicePort = JsonValues.Port(ref r, p), "local_service_port")
        .Add("Config", static (ref r, d, p) => d.SetConfig(ref r, p))
        .Add("Upstreams", static (ref r, d, p) => d._upstreams = JsonValues.List(ref r, p, ReadUpstream))
        .Add("Mode", static (ref r, d, p) => d.Mode = JsonValues.String(ref r, p))
        .Add("TransparentProxy", static (ref r, d, p) => d.SetCapture(ref r, p), "transparent_proxy")
        .Add("MeshGateway", static (ref r, d, p) => d.Keep("MeshGateway", JsonValues.Raw(ref r, p)), "mesh_gateway")
        .Add(ExposedPaths.Field, static (ref r, d, p) => d.Keep(ExposedPaths.Field, JsonValues.Raw(ref r, p)))
        .Add("AccessLogs", static (ref r, d, p) => d.Keep("AccessLogs", JsonValues.Raw(ref r, p)), "access_logs")
        .Add("LocalServiceSocketPath", static (ref r, d, p) => d.LocalServiceSocketPath = JsonValues.String(ref r, p), "local_service_socket_path");

    private sealed class CaptureBody
    {
        public int Port { get; set; }
    }

    private sealed class UpstreamBody
    {
        public string Name { get; set; } = "";

        public string Namespace { get; set; } = "";

        public string Datacenter { get; set; } = "";

        public string Peer { get; set; } = "";

        public string Address { get; set; } = "";

        public int Port { get; set; }

        public ConfigBody Config { get; set; } = new();

        public string ConfigJson { get; set; } = "{}";

        public string MeshGatewayJson { get; set; } = "{}";

        public string? MeshGateway { get; set; }
    }

    private sealed class ConfigBody
    {
        public ServiceProtocol Protocol { get; set; }

        public int ConnectTimeoutMs { get; set; } = DefaultConnectTimeoutMs;
    }

    private static readonly JsonShape<CaptureBody> CaptureShape = new JsonShape<CaptureBody>(() => new CaptureBody())
        .Add("OutboundListenerPort", static (ref r, d, p) => d.Port = JsonValues.Port(ref r, p), "outbound_listener_port")
        .Ignore("DialedDirectly", "dialed_directly");

    private static readonly JsonShape<ConfigBody> ConfigShape = new JsonShape<ConfigBody>(() => new ConfigBody())
        .Add("protocol", static (ref r, d, p) => d.Protocol = ProtocolOf(JsonValues.String(ref r, p), p))
        .Add("connect_timeout_ms", static (ref r, d, p) => d.ConnectTimeoutMs = JsonValues.Count(ref r, p))
        .Open();

    private static readonly JsonShape<UpstreamBody> UpstreamShape = new JsonShape<UpstreamBody>(() => new UpstreamBody())
        .Add("DestinationName", static (ref r, d, p) => d.Name = JsonValues.String(ref r, p), "destination_name")
        .Add("DestinationType", static (ref r, _, p) => Require("service", JsonValues.String(ref r, p), p), "destination_type")
        .Add("Datacenter", static (ref r, d, p) => d.Datacenter = JsonValues.String(ref r, p))
        .Add("LocalBindAddress", static (ref r, d, p) => d.Address = JsonValues.String(ref r, p), "local_bind_address")
        .Add("LocalBindPort", static (ref r, d, p) => d.Port = JsonValues.Port(ref r, p), "local_bind_port")
        .Add("Config", static (ref r, d, p) => SetConfig(ref r, d, p))
        .Add("MeshGateway", static (ref r, d, p) => SetGateway(ref r, d, p), "mesh_gateway")
        .Add("DestinationNamespace", static (ref r, d, p) => d.Namespace = JsonValues.String(ref r, p), "destination_namespace")
        .Add("DestinationPeer", static (ref r, d, p) => d.Peer = JsonValues.String(ref r, p), "destination_peer")
        .Add("DestinationPartition",
            static (ref r, _, p) => Require("default", JsonValues.String(ref r, p), p), "destination_partition")
        .Ignore("CentrallyConfigured");

    private void SetCapture(ref Utf8JsonReader reader, string path)
    {
        var copy = reader;
        OutboundListenerPort = CaptureShape.Read(ref copy, path).Port;
        Keep("TransparentProxy", JsonValues.Raw(ref reader, path));
    }

    /// <summary>Skips empty objects.</summary>
    private void Keep(string field, string json) => Kept = json is "{}" ? Kept : Kept.SetItem(field, json);

    private void SetConfig(ref Utf8JsonReader reader, string path)
    {
        var copy = reader;
        Protocol = ConfigShape.Read(ref copy, path).Protocol;
        ConfigJson = JsonValues.Raw(ref reader, path);
    }

    private static void SetConfig(ref Utf8JsonReader reader, UpstreamBody upstream, string path)
    {
        var copy = reader;
        upstream.Config = ConfigShape.Read(ref copy, path);
        upstream.ConfigJson = JsonValues.Raw(ref reader, path);
    }

    private static void SetGateway(ref Utf8JsonReader reader, UpstreamBody upstream, string path)
    {
        var copy = reader;
        upstream.MeshGateway = DiscoveryChainRequest.GatewayShape.Read(ref copy, path).MeshGateway is { Length: > 0 } mode ? mode : null;
        upstream.MeshGatewayJson = JsonValues.Raw(ref reader, path);
    }

    /// <summary>The destination may also be written as NAMESPACE/NAME.</summary>
    private static UpstreamBody ReadUpstream(ref Utf8JsonReader reader, string path)
    {
        var body = UpstreamShape.Read(ref reader, path);
        if (body.Namespace.Length == 0 && body.Name.Contains(QualifiedName.Separator, StringComparison.Ordinal))
            (body.Namespace, body.Name) = QualifiedName.Split(body.Name);
        if (body.Namespace.Length > 0 && Names.CheckName(body.Namespace) is { } reason)
            throw new DecodeException($"field \"{path}.DestinationNamespace\" {reason}");
        return body;
    }

    /// <summary>The upstreams of a proxy in namespace <paramref name="ns"/>, with qualified destinations.</summary>
    public ImmutableArray<Upstream> UpstreamsIn(string ns) => [.. _upstreams.Select(u => ToUpstream(u, ns))];

    /// <summary><see cref="Kept"/> together with the upstreams of a proxy in namespace <paramref name="ns"/>.</summary>
    public ImmutableSortedDictionary<string, string> KeptIn(string ns)
    {
        if (_upstreams.IsEmpty)
            return Kept;

        // Echo the upstreams as sent. A client that diffs them would re-register forever if defaults were added.
        var buffer = new ArrayBufferWriter<byte>(256);
        using (var writer = new Utf8JsonWriter(buffer, JsonOutput.Compact))
        {
            writer.WriteList(_upstreams, (w, u) => Write(w, u, ns));
        }

        return Kept.SetItem(nameof(ProxyRegistration.Upstreams), Encoding.UTF8.GetString(buffer.WrittenSpan));
    }

    private static Upstream ToUpstream(UpstreamBody body, string ns) => new()
    {
        DestinationName = CatalogName.Qualify(body.Namespace.Length > 0 ? body.Namespace : ns, body.Name),
        Datacenter = body.Datacenter,
        DestinationPeer = body.Peer.Length > 0 ? body.Peer : null,
        LocalBindAddress = body.Address.Length == 0 ? "127.0.0.1" : body.Address,
        LocalBindPort = body.Port,
        Protocol = body.Config.Protocol,
        MeshGateway = body.MeshGateway,
        ConnectTimeoutMs = body.Config.ConnectTimeoutMs == 0 ? DefaultConnectTimeoutMs : body.Config.ConnectTimeoutMs,
    };

    private static void Write(Utf8JsonWriter writer, UpstreamBody body, string ns)
    {
        writer.WriteStartObject();
        writer.WriteString("DestinationType", "service");
        if (ns.Length > 0 || !NamespacedKey.IsDefault(body.Namespace))
            writer.WriteNonEmpty("DestinationNamespace", body.Namespace);
        writer.WriteString("DestinationName", body.Name);
        writer.WriteNonEmpty("DestinationPeer", body.Peer);
        writer.WriteNonEmpty("Datacenter", body.Datacenter);
        writer.WriteNonEmpty("LocalBindAddress", body.Address);
        writer.WriteNumber("LocalBindPort", body.Port);
        if (body.ConfigJson is not "{}")
        {
            writer.WritePropertyName("Config");
            writer.WriteRawValue(body.ConfigJson);
        }

        writer.WritePropertyName("MeshGateway");
        writer.WriteRawValue(body.MeshGatewayJson);
        writer.WriteEndObject();
    }

    private static void Require(string only, string word, string path)
    {
        if (word.Length > 0 && word != only)
            throw new DecodeException($"field \"{path}\": only \"{only}\" is supported, got \"{JsonValues.Shown(word)}\"");
    }

    private static ServiceProtocol ProtocolOf(string word, string path) => word switch
    {
        "" => ServiceProtocol.Auto,
        "tcp" => ServiceProtocol.Tcp,
        "http" => ServiceProtocol.Http,
        "http2" => ServiceProtocol.Http2,
        "grpc" => ServiceProtocol.Grpc,
        _ => throw new DecodeException($"field \"{path}\" must be tcp, http, http2 or grpc, got \"{JsonValues.Shown(word)}\""),
    };
}
