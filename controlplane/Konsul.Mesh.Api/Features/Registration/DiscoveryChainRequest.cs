using Konsul.Mesh.Api.Errors;
using Konsul.Mesh.Api.Json;

namespace Konsul.Mesh.Api.Features.Registration;

/// <summary>A caller's overrides for a discovery chain.</summary>
public sealed class DiscoveryChainRequest
{
    public string Protocol { get; private set; } = "";

    public TimeSpan ConnectTimeout { get; private set; }

    public string MeshGateway { get; private set; } = "";

    /// <summary>The mesh gateway block, which registrations also use.</summary>
    public static JsonShape<DiscoveryChainRequest> GatewayShape { get; } = new JsonShape<DiscoveryChainRequest>(() => new DiscoveryChainRequest())
        .Add("Mode", static (ref r, d, p) => d.MeshGateway = OneOf(JsonValues.String(ref r, p), p, "", "none", "local", "remote"));

    public static JsonShape<DiscoveryChainRequest> Shape { get; } = new JsonShape<DiscoveryChainRequest>(() => new DiscoveryChainRequest())
        .Add("OverrideProtocol", static (ref r, d, p) => d.Protocol = OneOf(JsonValues.String(ref r, p), p, "", "tcp", "http", "http2", "grpc"), "override_protocol")
        .Add("OverrideConnectTimeout", static (ref r, d, p) => d.ConnectTimeout = JsonValues.Duration(ref r, p), "override_connect_timeout")
        .Add("OverrideMeshGateway", static (ref r, d, p) => d.MeshGateway = GatewayShape.Read(ref r, p).MeshGateway, "override_mesh_gateway");

    private static string OneOf(string word, string path, params ReadOnlySpan<string> words) => words.Contains(word)
        ? word
        : throw new DecodeException(
            $"field \"{path}\" must be one of {string.Join(", ", words[1..].ToArray())}, got \"{JsonValues.Shown(word)}\"");
}
