using System.Collections.Immutable;
using System.Text.Json.Serialization;
using Konsul.Mesh.Api.Json;

namespace Konsul.Mesh.Api.Features.Registration;

/// <summary>A node inside of a transaction.</summary>
public sealed class NodeRequest : IHasFieldRules
{
    [JsonPropertyName("ID")]
    public string Id { get; init; } = "";

    [JsonPropertyName("Node")]
    public string Name { get; init; } = "";

    public string Address { get; init; } = "";

    public ImmutableSortedDictionary<string, string> TaggedAddresses { get; init; } = ImmutableSortedDictionary<string, string>.Empty;

    public ImmutableSortedDictionary<string, string> Meta { get; init; } = ImmutableSortedDictionary<string, string>.Empty;

    public ulong ModifyIndex { get; init; }

    FieldRules IHasFieldRules.FieldRules => new()
    {
        SnakeCase = ["tagged_addresses"],
        Ignored = ["Datacenter", "CreateIndex", "Partition", "PeerName", "Locality"],
    };
}
