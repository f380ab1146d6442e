using System.Text.Json.Nodes;
using System.Text.Json.Serialization;

namespace Konsul.Mesh.Server.Features.Secrets;

/// <summary>Property names are part of the stored format.</summary>
[JsonSerializable(typeof(SecretMetadata))]
[JsonSerializable(typeof(JsonObject))]
[JsonSourceGenerationOptions(RespectNullableAnnotations = true, DefaultIgnoreCondition = JsonIgnoreCondition.WhenWritingDefault)]
internal sealed partial class SecretJson : JsonSerializerContext;
