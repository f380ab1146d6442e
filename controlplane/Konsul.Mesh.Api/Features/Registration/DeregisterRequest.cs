using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;
using Konsul.Mesh.Api.Json;

namespace Konsul.Mesh.Api.Features.Registration;

/// <summary>The body of <c>/v1/catalog/deregister</c>.</summary>
internal sealed class DeregisterRequest : IHasFieldRules
{
    public static JsonTypeInfo<DeregisterRequest> Shape => RegistrationJson.Default.DeregisterRequest;

    public string Node { get; init; } = "";

    [JsonPropertyName("ServiceID")]
    public string ServiceId { get; init; } = "";

    [JsonPropertyName("CheckID")]
    public string CheckId { get; init; } = "";

    public string Datacenter { get; init; } = "";

    /// <summary>Empty for the request's namespace.</summary>
    public string Namespace { get; init; } = "";

    FieldRules IHasFieldRules.FieldRules => new()
    {
        SnakeCase = ["service_id", "check_id"],
        Ignored = ["Address", "WriteRequest", "Partition"],
        Unsupported = [new("PeerName", "only a peering writes the nodes of a peer")],
    };
}
