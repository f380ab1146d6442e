using System.Text.Json.Serialization;

namespace Konsul.Mesh.Server.Features.Keys;

[JsonSerializable(typeof(DataKeys))]
internal sealed partial class KeysJson : JsonSerializerContext;
