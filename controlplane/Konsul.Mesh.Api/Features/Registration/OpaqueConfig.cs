using System.Text.Json.Serialization;
using Konsul.Mesh.Api.Errors;
using Konsul.Mesh.Api.Json;
using Konsul.Mesh.Model.Catalog;

namespace Konsul.Mesh.Api.Features.Registration;

/// <summary>The <c>Config</c> of a proxy or an upstream. It is stored whole, and only two of its keys are interpreted.</summary>
public sealed class OpaqueConfig : IHasFieldRules
{
    [JsonPropertyName("protocol")]
    [JsonConverter(typeof(ConfigProtocol))]
    public ServiceProtocol Protocol { get; init; }

    /// <summary>0 for the default.</summary>
    [JsonPropertyName("connect_timeout_ms")]
    [JsonConverter(typeof(CountConverter))]
    public int ConnectTimeoutMs { get; init; }

    public string Json { get; init; } = "{}";

    FieldRules IHasFieldRules.FieldRules => new() { IsOpen = true, JsonProperty = nameof(Json) };

    private static ServiceProtocol ProtocolOf(string word, FieldPath path) => word switch
    {
        "" => ServiceProtocol.Auto,
        "tcp" => ServiceProtocol.Tcp,
        "http" => ServiceProtocol.Http,
        "http2" => ServiceProtocol.Http2,
        "grpc" => ServiceProtocol.Grpc,
        _ => throw new DecodeException($"field \"{path}\" must be tcp, http, http2 or grpc, got \"{JsonValues.Shown(word)}\""),
    };

    public sealed class ConfigProtocol() : TextConverter<ServiceProtocol>(ProtocolOf);
}
