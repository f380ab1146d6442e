using System.Text.Json.Nodes;
using System.Text.Json.Serialization;

namespace Konsul.Mesh.Cli.Commands.Kv;

/// <summary>For reading a listing one key at a time.</summary>
[JsonSerializable(typeof(JsonNode))]
internal sealed partial class KvJson : JsonSerializerContext;
