using System.Text.Json;

namespace Konsul.Mesh.Api.Json;

/// <summary>Reads one field's value into the target.</summary>
/// <param name="reader">Positioned on the value's first token; must be left on its last.</param>
/// <param name="path">The field's full name, for messages.</param>
public delegate void FieldReader<in T>(ref Utf8JsonReader reader, T target, string path);
