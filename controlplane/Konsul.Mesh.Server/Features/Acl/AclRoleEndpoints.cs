using Konsul.Mesh.Api.Http;
using Konsul.Mesh.Model.Acl;
using Konsul.Mesh.State.Acl;

namespace Konsul.Mesh.Server.Features.Acl;

/// <summary><c>/v1/acl/role*</c></summary>
internal sealed class AclRoleEndpoints(AclApi api) : IEndpoints
{
    public IEnumerable<ApiRoute> Routes =>
    [
        AclApi.Route("/v1/acl/roles").Get(AclApi.Reads, ListAsync),
        AclApi.Shared("/v1/acl/role").Put(AclApi.Writes, PutAsync),
        AclApi.Shared("/v1/acl/role/", "Missing role ID")
            .Get(AclApi.Reads, context => GetAsync(context, static (acl, id) => acl.Role(id))).Put(AclApi.Writes, PutAsync).Delete(AclApi.Writes, DeleteAsync),
        AclApi.Route("/v1/acl/role/name/", "Missing role Name")
            .Get(AclApi.Reads, context => GetAsync(context, static (acl, name) => acl.RoleByName(name))),
    ];

    private async Task ListAsync(ApiContext context)
    {
        var acl = await api.ReadAsync(context);
        var policy = context.Query.Value("policy");
        var roles = acl.Roles.Where(r => policy.Length == 0 || r.Grants.Policies.Contains(policy));
        await FilteredResponse.ListAsync(context, roles, (w, role) => AclResponse.WriteRole(w, role, acl));
    }

    private async Task GetAsync(ApiContext context, Func<AclView, string, AclRole?> find)
    {
        var acl = await api.ReadAsync(context);
        var role = find(acl, context.Parameter) ?? throw AclApi.RecordNotFound("role");
        await context.JsonAsync(w => AclResponse.WriteRole(w, role, acl));
    }

    private async Task PutAsync(ApiContext context)
    {
        api.Require(context, AclAccess.Write);
        var body = await context.DecodeAsync(AclRoleRequest.Shape);
        var id = AclApi.IdOf(context, body.Id, "Role");
        var role = new AclRole
        {
            Id = id.Length > 0 ? id : SecretIds.New(),
            Name = AclApi.CheckName(body.Name, "Role"),
            Description = body.Description,
            Grants = body.ResolveGrants(await api.ReadConsistentAsync(context)),
        };
        var acl = await api.WriteAsync(context, new SetAcl<AclRole> { Record = role, IsNew = id.Length == 0 });
        await context.JsonAsync(w => AclResponse.WriteRole(w, acl.Role(role.Id) ?? role, acl));
    }

    private Task DeleteAsync(ApiContext context) => api.DeleteAsync(context, AclKind.Role, "role", static (acl, id) => acl.Role(id));
}
