using Konsul.Mesh.Api.Json;
using Konsul.Mesh.Model.Acl;

namespace Konsul.Mesh.Server.Features.Acl;

internal sealed class AclPolicyRequest
{
    public AclPolicy Policy { get; private set; } = new();

    public static JsonShape<AclPolicyRequest> Shape { get; } = new JsonShape<AclPolicyRequest>(() => new AclPolicyRequest())
        .Add("ID", static (ref r, d, p) => d.Policy = d.Policy with { Id = JsonValues.String(ref r, p) })
        .Add("Name", static (ref r, d, p) => d.Policy = d.Policy with { Name = JsonValues.String(ref r, p) })
        .Add("Description", static (ref r, d, p) => d.Policy = d.Policy with { Description = JsonValues.String(ref r, p) })
        .Add("Rules", static (ref r, d, p) => d.Policy = d.Policy with { Rules = JsonValues.String(ref r, p) })
        .Add("Datacenters", static (ref r, d, p) => d.Policy = d.Policy with { Datacenters = JsonValues.Strings(ref r, p) })
        .Ignore("Hash", "CreateIndex", "ModifyIndex", "Namespace", "Partition");
}
