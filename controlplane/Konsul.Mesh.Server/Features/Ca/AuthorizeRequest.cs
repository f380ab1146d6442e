using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;
using Konsul.Mesh.Api.Json;

namespace Konsul.Mesh.Server.Features.Ca;

internal sealed class AuthorizeRequest : IHasFieldRules
{
    public static JsonTypeInfo<AuthorizeRequest> Shape => CaRequestJson.Default.AuthorizeRequest;

    public string Target { get; init; } = "";

    public string Namespace { get; init; } = "";

    [JsonPropertyName("ClientCertURI")]
    public string ClientCertUri { get; init; } = "";

    /// <summary>Unused, because no certificate is revoked by its serial number.</summary>
    public string ClientCertSerial { get; init; } = "";

    FieldRules IHasFieldRules.FieldRules => new() { SnakeCase = ["client_cert_uri", "client_cert_serial"], Ignored = ["Partition"] };
}
