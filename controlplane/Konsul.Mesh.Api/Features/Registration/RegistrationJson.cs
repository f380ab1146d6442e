using System.Text.Json.Serialization;

namespace Konsul.Mesh.Api.Features.Registration;

[JsonSourceGenerationOptions(GenerationMode = JsonSourceGenerationMode.Metadata)]
[JsonSerializable(typeof(AgentServiceRequest))]
[JsonSerializable(typeof(CatalogRequest))]
[JsonSerializable(typeof(CheckRequest))]
[JsonSerializable(typeof(DeregisterRequest))]
[JsonSerializable(typeof(DiscoveryChainRequest))]
internal sealed partial class RegistrationJson : JsonSerializerContext;
