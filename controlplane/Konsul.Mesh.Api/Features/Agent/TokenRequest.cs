using System.Text.Json.Serialization.Metadata;

namespace Konsul.Mesh.Api.Features.Agent;

internal sealed class TokenRequest
{
    public static JsonTypeInfo<TokenRequest> Shape => AgentRequestJson.Default.TokenRequest;

    public string Token { get; init; } = "";
}
