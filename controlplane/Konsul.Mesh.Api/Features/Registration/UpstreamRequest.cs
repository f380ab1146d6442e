using System.Text.Json;
using System.Text.Json.Serialization;
using Konsul.Mesh.Api.Json;
using Konsul.Mesh.Model;
using Konsul.Mesh.Model.Catalog;
using Konsul.Mesh.Model.Text;

namespace Konsul.Mesh.Api.Features.Registration;

/// <summary>An upstream in the <c>Proxy</c> part of a registration.</summary>
public sealed class UpstreamRequest : IJsonOnDeserialized, IHasFieldRules
{
    private const int DefaultConnectTimeoutMs = 5000;

    /// <summary>It may also be written as NAMESPACE/NAME.</summary>
    public string DestinationName { get; init; } = "";

    public string DestinationNamespace { get; init; } = "";

    [JsonConverter(typeof(OnlyService))]
    public string DestinationType { get; init; } = "";

    [JsonConverter(typeof(OnlyWord.DefaultPartition))]
    public string DestinationPartition { get; init; } = "";

    [JsonPropertyName("DestinationPeer")]
    public string Peer { get; init; } = "";

    public string Datacenter { get; init; } = "";

    [JsonPropertyName("LocalBindAddress")]
    public string Address { get; init; } = "";

    [JsonPropertyName("LocalBindPort")]
    [JsonConverter(typeof(PortConverter))]
    public int Port { get; init; }

    public OpaqueConfig Config { get; init; } = new();

    public DiscoveryChainRequest.GatewayBlock MeshGateway { get; init; } = new();

    FieldRules IHasFieldRules.FieldRules => new()
    {
        SnakeCase =
        [
            "destination_name", "destination_namespace", "destination_type", "destination_partition", "destination_peer",
            "local_bind_address", "local_bind_port", "mesh_gateway",
        ],
        Ignored = ["CentrallyConfigured"],
        Unsupported =
        [
            new("DestinationPort", UnsupportedField.Enterprise),
            new("LocalBindSocketPath", "use LocalBindPort"),
            new("LocalBindSocketMode", "use LocalBindPort"),
        ],
    };

    private bool IsQualified =>
        DestinationNamespace.Length == 0 && DestinationName.Contains(QualifiedName.Separator, StringComparison.Ordinal);

    private string Namespace => IsQualified ? QualifiedName.NamespaceOf(DestinationName) : DestinationNamespace;

    private string Name => IsQualified ? QualifiedName.NameOf(DestinationName) : DestinationName;

    /// <param name="ns">The namespace of the proxy.</param>
    public Upstream ToUpstream(string ns) => new()
    {
        DestinationName = CatalogName.Qualify(Namespace.Length > 0 ? Namespace : ns, Name),
        Datacenter = Datacenter,
        DestinationPeer = Peer.Length > 0 ? Peer : null,
        LocalBindAddress = Address.Length == 0 ? "127.0.0.1" : Address,
        LocalBindPort = Port,
        Protocol = Config.Protocol,
        MeshGateway = MeshGateway.Mode.Length > 0 ? MeshGateway.Mode : null,
        ConnectTimeoutMs = Config.ConnectTimeoutMs == 0 ? DefaultConnectTimeoutMs : Config.ConnectTimeoutMs,
    };

    /// <param name="ns">The namespace of the proxy.</param>
    public void Write(Utf8JsonWriter writer, string ns)
    {
        writer.WriteStartObject();
        writer.WriteString(nameof(DestinationType), "service");
        if (ns.Length > 0 || !NamespacedKey.IsDefault(Namespace))
        {
            writer.WriteNonEmpty("DestinationNamespace", Namespace);
        }

        writer.WriteString(nameof(DestinationName), Name);
        writer.WriteNonEmpty("DestinationPeer", Peer);
        writer.WriteNonEmpty("Datacenter", Datacenter);
        writer.WriteNonEmpty("LocalBindAddress", Address);
        writer.WriteNumber("LocalBindPort", Port);
        if (Config.Json is not "{}")
        {
            writer.WritePropertyName(nameof(Config));
            writer.WriteRawValue(Config.Json);
        }

        writer.WritePropertyName(nameof(MeshGateway));
        writer.WriteRawValue(MeshGateway.Json);
        writer.WriteEndObject();
    }

    void IJsonOnDeserialized.OnDeserialized()
    {
        if (Namespace.Length > 0 && Names.CheckName(Namespace) is { } reason)
        {
            throw new FieldException(nameof(DestinationNamespace), reason);
        }
    }

    public sealed class OnlyService() : OnlyWord("service");
}
