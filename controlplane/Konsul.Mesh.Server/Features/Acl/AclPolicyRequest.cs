using System.Collections.Immutable;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;
using Konsul.Mesh.Api.Json;
using Konsul.Mesh.Model.Acl;

namespace Konsul.Mesh.Server.Features.Acl;

internal sealed class AclPolicyRequest : IHasFieldRules
{
    public static JsonTypeInfo<AclPolicyRequest> Shape => AclRequestJson.Default.AclPolicyRequest;

    [JsonPropertyName("ID")]
    public string Id { get; init; } = "";

    public string Name { get; init; } = "";

    public string Description { get; init; } = "";

    public string Rules { get; init; } = "";

    public ImmutableArray<string> Datacenters { get; init; } = [];

    [JsonIgnore]
    public AclPolicy Policy => new() { Id = Id, Name = Name, Description = Description, Rules = Rules, Datacenters = Datacenters };

    FieldRules IHasFieldRules.FieldRules => new() { Ignored = ["Hash", "CreateIndex", "ModifyIndex", "Namespace", "Partition"] };
}
