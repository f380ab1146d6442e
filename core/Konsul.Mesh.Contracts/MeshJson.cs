using System.Text.Json.Serialization;
using Konsul.Mesh.Contracts.History;
using Konsul.Mesh.Contracts.Json;
using Konsul.Mesh.Contracts.Rollouts;

namespace Konsul.Mesh.Contracts;

/// <summary>The generated serializers of every request and response under <c>/v1/mesh</c>.</summary>
[JsonSourceGenerationOptions(Converters = [typeof(UtcTimeConverter)], GenerationMode = JsonSourceGenerationMode.Metadata)]

// Configuration changes
[JsonSerializable(typeof(ApplyRequest))]
[JsonSerializable(typeof(IReadOnlyList<AppliedEntry>))]
[JsonSerializable(typeof(IReadOnlyList<EntryRevision>))]
[JsonSerializable(typeof(IReadOnlyList<RestoredEntry>))]
[JsonSerializable(typeof(IReadOnlyList<RevisionSummary>))]
[JsonSerializable(typeof(IReadOnlyList<RolloutReport>))]
[JsonSerializable(typeof(StartRolloutRequest))]

// Any list of strings
[JsonSerializable(typeof(IReadOnlyList<string>))]

// Diagnosis and traffic

public sealed partial class MeshJson : JsonSerializerContext;
