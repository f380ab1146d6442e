using System.Text.Json.Serialization;

namespace Konsul.Mesh.Server.Features.Ca;

[JsonSourceGenerationOptions(GenerationMode = JsonSourceGenerationMode.Metadata)]
[JsonSerializable(typeof(AuthorizeRequest))]
[JsonSerializable(typeof(CaConfigRequest))]
[JsonSerializable(typeof(PrimaryTrust))]
[JsonSerializable(typeof(RotationRequest))]
internal sealed partial class CaRequestJson : JsonSerializerContext;
