using System.Text.Json;
using System.Text.Json.Serialization;

namespace Konsul.Mesh.Injection;

/// <summary>A field of a later version may narrow or widen the capture, so an unknown one is an error.</summary>
[JsonSourceGenerationOptions(
    JsonSerializerDefaults.Web,
    UnmappedMemberHandling = JsonUnmappedMemberHandling.Disallow,
    NumberHandling = JsonNumberHandling.Strict,
    RespectNullableAnnotations = true,
    RespectRequiredConstructorParameters = true)]
[JsonSerializable(typeof(CniRequest.Fields))]
internal sealed partial class CniRequestJson : JsonSerializerContext;
