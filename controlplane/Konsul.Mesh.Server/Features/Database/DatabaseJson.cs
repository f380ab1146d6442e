using System.Text.Json.Serialization;

namespace Konsul.Mesh.Server.Features.Database;

/// <summary>Property names are part of the stored format.</summary>
[JsonSerializable(typeof(DatabaseConnection))]
[JsonSerializable(typeof(DatabaseRole))]
[JsonSerializable(typeof(Lease))]
[JsonSerializable(typeof(byte[]))]
[JsonSourceGenerationOptions(RespectNullableAnnotations = true)]
internal sealed partial class DatabaseJson : JsonSerializerContext;
