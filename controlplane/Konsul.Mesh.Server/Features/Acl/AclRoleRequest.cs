using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;
using Konsul.Mesh.Api.Json;

namespace Konsul.Mesh.Server.Features.Acl;

internal sealed class AclRoleRequest : AclGrantsRequest, IHasFieldRules
{
    public static JsonTypeInfo<AclRoleRequest> Shape => AclRequestJson.Default.AclRoleRequest;

    [JsonPropertyName("ID")]
    public string Id { get; init; } = "";

    public string Name { get; init; } = "";

    public string Description { get; init; } = "";

    FieldRules IHasFieldRules.FieldRules => new() { Ignored = ["Hash", "CreateIndex", "ModifyIndex", "Namespace", "Partition"] };
}
