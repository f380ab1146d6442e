using System.Collections.Immutable;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;
using Konsul.Mesh.Api.Errors;
using Konsul.Mesh.Api.Json;
using Konsul.Mesh.Model.Catalog;
using Konsul.Mesh.Model.Text;

namespace Konsul.Mesh.Api.Features.Registration;

/// <summary>A service as a client writes it: to the agent, inside <c>Connect.SidecarService</c>, or to the catalog.</summary>
public abstract class ServiceRequest
{
    /// <summary>The body of <c>/v1/agent/service/register</c>.</summary>
    public static JsonTypeInfo<AgentServiceRequest> Agent => RegistrationJson.Default.AgentServiceRequest;

    [JsonPropertyName("ID")]
    public string Id { get; init; } = "";

    [JsonIgnore]
    public string Name { get; protected init; } = "";

    /// <summary>Empty for the request's namespace.</summary>
    public string Namespace { get; init; } = "";

    [JsonConverter(typeof(KindWord))]
    public ServiceKind Kind { get; init; }

    public ImmutableArray<string>? Tags { get; init; }

    public string Address { get; init; } = "";

    [JsonConverter(typeof(PortConverter))]
    public int Port { get; init; }

    public string SocketPath { get; init; } = "";

    public ImmutableSortedDictionary<string, string>? Meta { get; init; }

    public bool EnableTagOverride { get; init; }

    public ProxyRequest? Proxy { get; init; }

    [JsonPropertyName("TaggedAddresses")]
    public Dictionary<string, AddressBlock> AddressBlocks { get; init; } = [];

    [JsonPropertyName("Locality")]
    public LocalityBlock Place { init => Locality = new(value.Region, value.Zone); }

    /// <summary>Consul's Go client sends two zeros for unset weights.</summary>
    public WeightsBlock Weights { get; init => field = value is { Passing: 0, Warning: 0 } ? new() : value; } = new();

    public ConnectBlock Connect { get; init; } = new();

    [JsonIgnore]
    public ImmutableSortedDictionary<string, ServiceAddress> TaggedAddresses => AddressBlocks.ToImmutableSortedDictionary(
        tagged => tagged.Key, tagged => new ServiceAddress(tagged.Value.Address, tagged.Value.Port), StringComparer.Ordinal);

    [JsonIgnore]
    public ServiceLocality? Locality { get; private init; }

    [JsonIgnore]
    public ImmutableArray<CheckRequest> Checks { get; protected init; } = [];

    /// <summary>True when "Checks" is present, even if empty: a sidecar then gets no default check of its port.</summary>
    [JsonIgnore]
    public bool HasChecks { get; protected init; }

    protected static FieldRules CommonRules => new()
    {
        SnakeCase = ["socket_path", "tagged_addresses", "enable_tag_override"],
        Unsupported = [new("Ports", "set Port, and register one service for each port"), new("AI", UnsupportedField.Enterprise)],
    };

    private static ServiceKind KindOf(string word, FieldPath path) => word switch
    {
        "" => ServiceKind.Typical,
        "connect-proxy" => ServiceKind.ConnectProxy,
        "mesh-gateway" => ServiceKind.MeshGateway,
        "ingress-gateway" => ServiceKind.IngressGateway,
        "terminating-gateway" => ServiceKind.TerminatingGateway,
        "api-gateway" or "inference-gateway" => throw new DecodeException($"field \"{path}\": the kind \"{word}\" is not supported"),
        _ => throw new DecodeException($"field \"{path}\": unknown kind \"{JsonValues.Shown(word)}\""),
    };

    public sealed class KindWord() : TextConverter<ServiceKind>(KindOf);

    public sealed class AddressBlock
    {
        public string Address { get; init; } = "";

        [JsonConverter(typeof(PortConverter))]
        public int Port { get; init; }
    }

    public sealed class LocalityBlock
    {
        public string Region { get; init; } = "";

        public string Zone { get; init; } = "";
    }

    public sealed class WeightsBlock
    {
        [JsonConverter(typeof(CountConverter))]
        public int Passing { get; init; } = 1;

        [JsonConverter(typeof(CountConverter))]
        public int Warning { get; init; } = 1;
    }

    public sealed class ConnectBlock : IHasFieldRules
    {
        public bool Native { get; init; }

        public AgentServiceRequest? SidecarService { get; init; }

        FieldRules IHasFieldRules.FieldRules => new() { SnakeCase = ["sidecar_service"] };
    }
}
