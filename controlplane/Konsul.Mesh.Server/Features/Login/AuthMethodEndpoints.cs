using Konsul.Mesh.Api.Errors;
using Konsul.Mesh.Api.Http;
using Konsul.Mesh.Api.Json;
using Konsul.Mesh.Model.Acl;
using Konsul.Mesh.Server.Features.Acl;
using Konsul.Mesh.State.Acl;

namespace Konsul.Mesh.Server.Features.Login;

/// <summary><c>/v1/acl/auth-method*</c> and <c>/v1/acl/binding-rule*</c></summary>
/// <param name="probe">Tries a stored method's credentials at its provider.</param>
internal sealed class AuthMethodEndpoints(
    AclApi api, AuthMethodPreparer preparer, Func<AclAuthMethod, Task<AuthMethodWarning?>> probe) : IEndpoints
{
    private const int MaxWarnings = 10;

    public IEnumerable<ApiRoute> Routes =>
    [
        AclApi.Route("/v1/acl/auth-methods").Get(AclApi.Reads, ListAsync),
        AclApi.Route("/v1/acl/auth-method").Put(AclApi.Writes, PutAsync),
        AclApi.Route("/v1/acl/auth-method/", "Missing auth method name")
            .Get(AclApi.Reads, GetAsync).Put(AclApi.Writes, PutAsync).Delete(AclApi.Writes, DeleteAsync),
        AclApi.Route("/v1/acl/binding-rules").Get(AclApi.Reads, RulesAsync),
        AclApi.Route("/v1/acl/binding-rule").Put(AclApi.Writes, PutRuleAsync),
        AclApi.Route("/v1/acl/binding-rule/", "Missing binding rule ID")
            .Get(AclApi.Reads, RuleAsync).Put(AclApi.Writes, PutRuleAsync).Delete(AclApi.Writes, DeleteRuleAsync),
    ];

    /// <exception cref="ApiException">400: the method's own content is invalid.</exception>
    public static void Validate(AclAuthMethod method)
    {
        AclApi.CheckName(method.Id, "Auth Method");
        if (method.TokenLocality is not ("local" or "global" or ""))
            throw ApiException.BadRequest("Invalid Auth Method: TokenLocality should be one of 'local' or 'global'");
        Checked("Auth Method", () => AuthMethodTypes.Sample(method));
    }

    private async Task ListAsync(ApiContext context)
    {
        var acl = await api.ReadAsync(context);
        await FilteredResponse.ListAsync(context, acl.AuthMethods, AuthMethodResponse.WriteStub);
    }

    private async Task GetAsync(ApiContext context)
    {
        var acl = await api.ReadAsync(context);
        var method = acl.AuthMethod(context.Parameter) ?? throw AclApi.RecordNotFound("auth method");
        await context.JsonAsync(w => AuthMethodResponse.Write(w, method, context.Caller.Authorizer.Allows(AclResource.Acl, AclAccess.Write)));
    }

    /// <summary>Creates or updates: the name is the ID, and clients send create requests for existing methods.</summary>
    private async Task PutAsync(ApiContext context)
    {
        api.Require(context, AclAccess.Write);
        var method = (await context.DecodeAsync(AclAuthMethodRequest.Shape)).Method;
        if (context.Parameter.Length > 0 && method.Id.Length > 0 && method.Id != context.Parameter)
            throw ApiException.BadRequest("AuthMethod Name in URL and payload do not match");
        method = method with { Id = context.Parameter.Length > 0 ? context.Parameter : method.Id };
        Validate(method);
        var old = (await api.ReadConsistentAsync(context)).AuthMethod(method.Id);
        if (old is not null && old.Type != method.Type)
            throw ApiException.BadRequest("Changing an auth method's type is not permitted");
        method = await PrepareAsync(context, method, old);
        var acl = await api.WriteAsync(context, new SetAcl<AclAuthMethod> { Record = method, IsNew = old is null });
        var rejection = method.Config == old?.Config ? null : await probe(method);
        Warn(context, [rejection, AuthMethodWarning.GlobalTokens(method), .. AuthMethodWarning.Of(method, acl.BindingRules)]);
        await context.JsonAsync(w => AuthMethodResponse.Write(w, acl.AuthMethod(method.Id) ?? method, secrets: true));
    }

    private async Task<AclAuthMethod> PrepareAsync(ApiContext context, AclAuthMethod method, AclAuthMethod? old)
    {
        try
        {
            return await preparer.PrepareAsync(method, old, context.Aborted);
        }
        catch (Exception e) when (e is FormatException or IdentityProviderException)
        {
            var cause = e.InnerException is null ? "" : $": {e.GetBaseException().Message}";
            throw ApiException.BadRequest($"Invalid Auth Method: {e.Message}{cause}");
        }
    }

    private Task DeleteAsync(ApiContext context) => api.DeleteAsync(context, AclKind.AuthMethod, "auth method", static (acl, id) => acl.AuthMethod(id));

    private async Task RulesAsync(ApiContext context)
    {
        var acl = await api.ReadAsync(context);
        var method = context.Query.Value("authmethod");
        await FilteredResponse.ListAsync(context, acl.BindingRules.Where(r => method.Length == 0 || r.AuthMethod == method), AuthMethodResponse.WriteRule);
    }

    private async Task RuleAsync(ApiContext context)
    {
        var acl = await api.ReadAsync(context);
        var rule = acl.BindingRule(context.Parameter) ?? throw AclApi.RecordNotFound("binding rule");
        await context.JsonAsync(w => AuthMethodResponse.WriteRule(w, rule));
    }

    private async Task PutRuleAsync(ApiContext context)
    {
        api.Require(context, AclAccess.Write);
        var written = (await context.DecodeAsync(AclBindingRuleRequest.Shape)).Rule;
        var id = AclApi.IdOf(context, written.Id, "BindingRule");
        var rule = written with { Id = id.Length > 0 ? id : SecretIds.New() };
        var method = (await api.ReadConsistentAsync(context)).AuthMethod(rule.AuthMethod) ??
            throw ApiException.BadRequest($"cannot find auth method with name \"{JsonValues.Shown(rule.AuthMethod)}\"");
        Checked("Binding Rule", () => Bindings.Check(rule, AuthMethodTypes.Sample(method)));
        var acl = await api.WriteAsync(context, new SetAcl<AclBindingRule> { Record = rule, IsNew = id.Length == 0 });
        Warn(context, [AuthMethodWarning.MissingGrant(rule, acl), .. AuthMethodWarning.UnmappedClaims(method, [rule])]);
        await context.JsonAsync(w => AuthMethodResponse.WriteRule(w, acl.BindingRule(rule.Id) ?? rule));
    }

    private Task DeleteRuleAsync(ApiContext context) => api.DeleteAsync(context, AclKind.BindingRule, "binding rule", static (acl, id) => acl.BindingRule(id));

    private static void Warn(ApiContext context, IEnumerable<AuthMethodWarning?> warnings)
    {
        foreach (var warning in warnings.OfType<AuthMethodWarning>().Take(MaxWarnings))
            context.Warn(warning.Line);
    }

    private static void Checked(string what, Action check)
    {
        try
        {
            check();
        }
        catch (FormatException e)
        {
            throw ApiException.BadRequest($"Invalid {what}: {e.Message}");
        }
    }
}
