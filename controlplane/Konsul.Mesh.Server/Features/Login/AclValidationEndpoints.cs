using Konsul.Mesh.Api.Errors;
using Konsul.Mesh.Api.Http;
using Konsul.Mesh.Api.Json;
using Konsul.Mesh.Model.Acl;
using Konsul.Mesh.Server.Features.Acl;

namespace Konsul.Mesh.Server.Features.Login;

/// <summary>
/// <c>/v1/acl/validate/:kind</c>: says whether the server would refuse a record for its own content, and writes nothing. It follows no link
/// to another record and asks no identity provider, so that a dry run can check records that depend on each other.
/// </summary>
internal sealed class AclValidationEndpoints(AclApi api) : IEndpoints
{
    public IEnumerable<ApiRoute> Routes => [AclApi.Route("/v1/acl/validate/", "Missing kind").Post(AclApi.Reads, ValidateAsync)];

    private static async Task ValidateMethodAsync(ApiContext context)
    {
        var request = await context.DecodeAsync(AclAuthMethodRequest.Shape);
        AuthMethodEndpoints.Validate(request.Method);
    }

    private async Task ValidateAsync(ApiContext context)
    {
        api.Require(context, AclAccess.Read);
        await (context.Parameter switch
        {
            "policy" => context.DecodeAsync(AclPolicyRequest.Shape),
            "role" => context.DecodeAsync(AclRoleRequest.Shape),
            "token" => context.DecodeAsync(AclTokenRequest.Shape),
            "binding-rule" => context.DecodeAsync(AclBindingRuleRequest.Shape),
            "auth-method" => ValidateMethodAsync(context),
            _ => throw ApiException.BadRequest("The kind must be policy, role, token, auth-method or binding-rule"),
        });
        await context.BoolAsync(true);
    }
}
