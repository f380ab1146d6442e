using System.Text.Json.Serialization;
using Konsul.Mesh.Contracts.Diagnosis;
using Konsul.Mesh.Contracts.History;
using Konsul.Mesh.Contracts.Json;
using Konsul.Mesh.Contracts.Proxies;
using Konsul.Mesh.Contracts.Rehearsal;
using Konsul.Mesh.Contracts.Rollouts;
using Konsul.Mesh.Contracts.Secrets;
using Konsul.Mesh.Contracts.Security;
using Konsul.Mesh.Contracts.Snapshots;
using Konsul.Mesh.Contracts.Traffic;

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
[JsonSerializable(typeof(IReadOnlyList<GuardedVersion>))]
[JsonSerializable(typeof(StartRolloutRequest))]

// Any list of strings
[JsonSerializable(typeof(IReadOnlyList<string>))]

// Snapshots. A byte array stands for a response that is a file.
[JsonSerializable(typeof(RestoreCopyList))]
[JsonSerializable(typeof(byte[]))]

// Diagnosis and traffic
[JsonSerializable(typeof(MeshCheckReport))]
[JsonSerializable(typeof(CallExplanation))]
[JsonSerializable(typeof(IReadOnlyList<ProxyConnection>))]
[JsonSerializable(typeof(IReadOnlyList<ProxyRateLimits>))]
[JsonSerializable(typeof(IReadOnlyList<ScrapeTarget>))]
[JsonSerializable(typeof(ServiceTrafficReport))]
[JsonSerializable(typeof(EdgeTrafficReport))]
[JsonSerializable(typeof(TrafficSeries))]
[JsonSerializable(typeof(ServiceMap))]
[JsonSerializable(typeof(TrafficBreakdown))]
[JsonSerializable(typeof(TappedRequest))]
[JsonSerializable(typeof(TapEnd))]
[JsonSerializable(typeof(RehearsalRequest))]
[JsonSerializable(typeof(RehearsalReport))]
[JsonSerializable(typeof(IntentionSuggestions))]
[JsonSerializable(typeof(IReadOnlyList<DeliveredSecret>))]
[JsonSerializable(typeof(SecurityReport))]
public sealed partial class MeshJson : JsonSerializerContext;
