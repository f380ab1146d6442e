using System.Text.Json.Serialization;

namespace Konsul.Mesh.Api.Features.Agent;

[JsonSourceGenerationOptions(GenerationMode = JsonSourceGenerationMode.Metadata)]
[JsonSerializable(typeof(CheckUpdateRequest))]
[JsonSerializable(typeof(TokenRequest))]
internal sealed partial class AgentRequestJson : JsonSerializerContext;
