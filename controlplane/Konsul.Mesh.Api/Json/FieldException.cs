using System.Text.Json;
using Konsul.Mesh.Api.Errors;

namespace Konsul.Mesh.Api.Json;

/// <summary>A fault that an object finds once all its fields are set. The serializer adds the object's path.</summary>
internal sealed class FieldException(string field, string reason) : JsonException(reason)
{
    public DecodeException WithPath() => new($"field \"{FieldPath.Join(Path!.TrimStart('$', '.'), field)}\" {Message}");
}
