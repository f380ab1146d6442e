using Konsul.Mesh.Api.Errors;
using Konsul.Mesh.Api.Http;
using Konsul.Mesh.Model.Acl;
using Konsul.Mesh.State.Acl;

namespace Konsul.Mesh.Server.Features.Acl;

/// <summary><c>/v1/acl/policy*</c> and the built-in templates of policies.</summary>
internal sealed class AclPolicyEndpoints(AclApi api) : IEndpoints
{
    public IEnumerable<ApiRoute> Routes =>
    [
        AclApi.Route("/v1/acl/policies").Get(AclApi.Reads, ListAsync),
        AclApi.Shared("/v1/acl/policy").Put(AclApi.Writes, PutAsync),
        AclApi.Shared("/v1/acl/policy/", "Missing policy ID")
            .Get(AclApi.Reads, context => GetAsync(context, static (acl, id) => acl.Policy(id))).Put(AclApi.Writes, PutAsync).Delete(AclApi.Writes, DeleteAsync),
        AclApi.Route("/v1/acl/policy/name/", "Missing policy Name")
            .Get(AclApi.Reads, context => GetAsync(context, static (acl, name) => acl.PolicyByName(name))),
        AclApi.Route("/v1/acl/templated-policies").Get(AclApi.Reads, TemplatesAsync),
        AclApi.Route("/v1/acl/templated-policy/name/", "Missing templated policy Name").Get(AclApi.Reads, TemplateAsync),
        AclApi.Route("/v1/acl/templated-policy/preview/", "Missing templated policy Name").Post(AclApi.Reads, PreviewAsync),
    ];

    private async Task ListAsync(ApiContext context)
    {
        var acl = await api.ReadAsync(context);
        await FilteredResponse.ListAsync(context, acl.Policies, AclResponse.WritePolicyHead);
    }

    private async Task GetAsync(ApiContext context, Func<AclView, string, AclPolicy?> find)
    {
        var acl = await api.ReadAsync(context);
        var policy = find(acl, context.Parameter) ?? throw AclApi.RecordNotFound("policy");
        await context.JsonAsync(w => AclResponse.WritePolicy(w, policy));
    }

    private async Task PutAsync(ApiContext context)
    {
        api.Require(context, AclAccess.Write);
        var written = (await context.DecodeAsync(AclPolicyRequest.Shape)).Policy;
        var id = AclApi.IdOf(context, written.Id, "Policy");
        AclApi.CheckName(written.Name, "Policy");
        var rules = AclRuleText.WithLineFeeds(written.Rules);
        try
        {
            if (AclRuleText.IsBlank(rules))
                throw ApiException.BadRequest($"The policy has no rules. If it is meant to have none, set its Rules to {AclRuleText.None}");
        }
        catch (FormatException e)
        {
            throw ApiException.BadRequest($"Failed to parse ACL rules: {e.Message}");
        }

        var policy = written with { Id = id.Length > 0 ? id : SecretIds.New(), Rules = rules };
        var acl = await api.WriteAsync(context, new SetAcl<AclPolicy> { Record = policy, IsNew = id.Length == 0 });
        await context.JsonAsync(w => AclResponse.WritePolicy(w, acl.Policy(policy.Id) ?? policy));
    }

    private Task DeleteAsync(ApiContext context) => AclPolicy.BuiltIns.FirstOrDefault(p => p.Id == context.Parameter) is { } builtIn
        ? throw ApiException.BadRequest($"Delete operation not permitted on the builtin {builtIn.Name} policy")
        : api.DeleteAsync(context, AclKind.Policy, "policy", static (acl, id) => acl.Policy(id));

    private async Task TemplatesAsync(ApiContext context)
    {
        api.Require(context, AclAccess.Read);
        await FilteredResponse.MapAsync(context, AclTemplate.All.Values, static t => t.Name, AclResponse.WriteTemplate);
    }

    private async Task TemplateAsync(ApiContext context)
    {
        api.Require(context, AclAccess.Read);
        var template = AclTemplate.All.GetValueOrDefault(context.Parameter) ?? throw AclApi.RecordNotFound("templated policy");
        await context.JsonAsync(w => AclResponse.WriteTemplate(w, template));
    }

    /// <summary>Renders a policy template with the name from the request body.</summary>
    private async Task PreviewAsync(ApiContext context)
    {
        api.Require(context, AclAccess.Read);
        var body = await context.BodyAsync();

        // Clients without variables send null.
        var name = body.IsEmpty || body.Span.SequenceEqual("null"u8) ? "" : AclLink.Decode(body.Span).Name;
        var templated = new AclTemplatedPolicy { TemplateName = context.Parameter, Name = name };
        AclGrantsRequest.CheckTemplate(templated);
        var policy = SyntheticPolicies.Of(new AclGrants { TemplatedPolicies = [templated.Canonical()] }).Single();
        await context.JsonAsync(w => AclResponse.WritePolicy(w, policy));
    }
}
