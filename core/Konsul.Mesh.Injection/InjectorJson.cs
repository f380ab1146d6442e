using System.Text.Json;
using System.Text.Json.Serialization;

namespace Konsul.Mesh.Injection;

[JsonSourceGenerationOptions(
    JsonSerializerDefaults.Web,
    UnmappedMemberHandling = JsonUnmappedMemberHandling.Disallow,
    RespectNullableAnnotations = true,
    AllowDuplicateProperties = false)]
[JsonSerializable(typeof(InjectorConfig))]
internal sealed partial class InjectorJson : JsonSerializerContext;
