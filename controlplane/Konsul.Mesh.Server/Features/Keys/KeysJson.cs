using System.Text.Json.Serialization;

namespace Konsul.Mesh.Server.Features.Keys;

[JsonSerializable(typeof(DataKeys))]
[JsonSerializable(typeof(KeyReport))]
internal sealed partial class KeysJson : JsonSerializerContext;
