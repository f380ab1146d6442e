using System.Text.Json.Serialization;
using Konsul.Mesh.Contracts.Json;

namespace Konsul.Mesh.Contracts;

/// <summary>The generated serializers of every request and response under <c>/v1/mesh</c>.</summary>
[JsonSourceGenerationOptions(Converters = [typeof(UtcTimeConverter)], GenerationMode = JsonSourceGenerationMode.Metadata)]

// Configuration changes

// Any list of strings
[JsonSerializable(typeof(IReadOnlyList<string>))]

// Diagnosis and traffic

public sealed partial class MeshJson : JsonSerializerContext;
