using System.Collections.Immutable;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;
using Konsul.Mesh.Api.Json;

namespace Konsul.Mesh.Api.Features.Registration;

/// <summary>The body of <c>/v1/catalog/register</c>.</summary>
internal sealed class CatalogRequest : IHasFieldRules
{
    private readonly ImmutableArray<CheckRequest> _checks = [];

    public static JsonTypeInfo<CatalogRequest> Register => RegistrationJson.Default.CatalogRequest;

    [JsonPropertyName("ID")]
    public string Id { get; init; } = "";

    public string Node { get; init; } = "";

    public string Address { get; init; } = "";

    public ImmutableSortedDictionary<string, string> TaggedAddresses { get; init; } = ImmutableSortedDictionary<string, string>.Empty;

    [JsonPropertyName("NodeMeta")]
    public ImmutableSortedDictionary<string, string> Meta { get; init; } = ImmutableSortedDictionary<string, string>.Empty;

    public CatalogServiceRequest? Service { get; init; }

    public CheckRequest Check { init => _checks = _checks.Insert(0, value); }

    /// <summary>These follow the one in <see cref="Check"/>.</summary>
    public ImmutableArray<CheckRequest> Checks { get => _checks; init => _checks = _checks.AddRange(value); }

    public bool SkipNodeUpdate { get; init; }

    public string Datacenter { get; init; } = "";

    /// <summary>Empty for the request's namespace.</summary>
    public string Namespace { get; init; } = "";

    FieldRules IHasFieldRules.FieldRules => new()
    {
        SnakeCase = ["tagged_addresses", "node_meta", "skip_node_update"],
        Ignored = ["WriteRequest", "Partition", "Locality"],
        Unsupported = [new("PeerName", "only a peering writes the nodes of a peer")],
    };
}
