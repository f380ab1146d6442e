using Konsul.Mesh.Api.Json;

namespace Konsul.Mesh.Server.Features.Acl;

internal sealed class AclRoleRequest
{
    public string Id { get; private set; } = "";

    public string Name { get; private set; } = "";

    public string Description { get; private set; } = "";

    public AclGrantsRequest Grants { get; } = new();

    public static JsonShape<AclRoleRequest> Shape { get; } = AclGrantsRequest.AddTo(new JsonShape<AclRoleRequest>(() => new AclRoleRequest()), static d => d.Grants)
        .Add("ID", static (ref r, d, p) => d.Id = JsonValues.String(ref r, p))
        .Add("Name", static (ref r, d, p) => d.Name = JsonValues.String(ref r, p))
        .Add("Description", static (ref r, d, p) => d.Description = JsonValues.String(ref r, p))
        .Ignore("Hash", "CreateIndex", "ModifyIndex", "Namespace", "Partition");
}
