using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;
using Konsul.Mesh.Api.Errors;
using Konsul.Mesh.Api.Json;

namespace Konsul.Mesh.Api.Features.Registration;

/// <summary>A caller's overrides for a discovery chain.</summary>
public sealed class DiscoveryChainRequest : IHasFieldRules
{
    public static JsonTypeInfo<DiscoveryChainRequest> Shape => RegistrationJson.Default.DiscoveryChainRequest;

    [JsonPropertyName("OverrideProtocol")]
    [JsonConverter(typeof(ProtocolWord))]
    public string Protocol { get; init; } = "";

    [JsonPropertyName("OverrideConnectTimeout")]
    public TimeSpan ConnectTimeout { get; init; }

    [JsonPropertyName("OverrideMeshGateway")]
    public GatewayBlock MeshGateway { get; init; } = new();

    FieldRules IHasFieldRules.FieldRules => new()
    {
        SnakeCase = ["override_protocol", "override_connect_timeout", "override_mesh_gateway"],
    };

    private static string OneOf(string word, FieldPath path, params ReadOnlySpan<string> words) => words.Contains(word)
        ? word
        : throw new DecodeException(
            $"field \"{path}\" must be one of {string.Join(", ", words[1..].ToArray())}, got \"{JsonValues.Shown(word)}\"");

    /// <summary>The mesh gateway block, which registrations also use.</summary>
    public sealed class GatewayBlock : IHasFieldRules
    {
        [JsonConverter(typeof(ModeWord))]
        public string Mode { get; init; } = "";

        /// <summary>The block as it was sent.</summary>
        public string Json { get; init; } = "{}";

        FieldRules IHasFieldRules.FieldRules => new() { JsonProperty = nameof(Json) };
    }

    public sealed class ProtocolWord() : TextConverter<string>((word, path) => OneOf(word, path, "", "tcp", "http", "http2", "grpc"));

    public sealed class ModeWord() : TextConverter<string>((word, path) => OneOf(word, path, "", "none", "local", "remote"));
}
