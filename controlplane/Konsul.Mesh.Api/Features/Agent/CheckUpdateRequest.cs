using System.Text.Json.Serialization.Metadata;

namespace Konsul.Mesh.Api.Features.Agent;

internal sealed class CheckUpdateRequest
{
    public static JsonTypeInfo<CheckUpdateRequest> Shape => AgentRequestJson.Default.CheckUpdateRequest;

    public string Status { get; init; } = "";

    public string Output { get; init; } = "";
}
