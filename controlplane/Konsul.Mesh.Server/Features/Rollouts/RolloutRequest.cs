using System.Collections.Immutable;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;
using Konsul.Mesh.Api.Errors;
using Konsul.Mesh.Api.Json;
using Konsul.Mesh.Contracts.Rollouts;
using Konsul.Mesh.Server.Features.ConfigEntries;

namespace Konsul.Mesh.Server.Features.Rollouts;

/// <summary>The body of POST /v1/mesh/rollouts.</summary>
internal sealed class RolloutRequest
{
    public static JsonTypeInfo<RolloutRequest> Shape => RolloutRequestJson.Default.RolloutRequest;

    [JsonPropertyName(StartRolloutRequest.IdField)]
    [JsonConverter(typeof(IdText))]
    public string Id { get; init; } = Guid.NewGuid().ToString();

    [JsonConverter(typeof(RevisionNameText))]
    public string RevisionName { get; init; } = "";

    public TimeSpan Duration { get; init; } = TimeSpan.FromMinutes(1);

    /// <summary>Positions in the body.</summary>
    [JsonConverter(typeof(ObjectRanges))]
    public ImmutableArray<Range> Entries { get; init; } = [];

    /// <summary>The expected ModifyIndex by KIND/NAME.</summary>
    public ImmutableSortedDictionary<string, ulong> Cas { get; init; } = ImmutableSortedDictionary<string, ulong>.Empty;

    [JsonPropertyName(nameof(StartRolloutRequest.RevertInconclusive))]
    public bool RevertsInconclusive { get; init; }

    public CanaryRequest? Canary { get; init; }

    internal sealed class IdText() : TextConverter<string>((text, _) =>
        Guid.TryParse(text, out var id) ? id.ToString() : throw new DecodeException("ID must be a UUID"));

    internal sealed class RevisionNameText() : TextConverter<string>((name, _) => RevisionNames.Check(name));
}

[JsonSourceGenerationOptions(GenerationMode = JsonSourceGenerationMode.Metadata)]
[JsonSerializable(typeof(RolloutRequest))]
internal sealed partial class RolloutRequestJson : JsonSerializerContext;
