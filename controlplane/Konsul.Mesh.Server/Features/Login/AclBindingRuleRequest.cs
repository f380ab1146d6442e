using Konsul.Mesh.Api.Errors;
using Konsul.Mesh.Api.Json;
using Konsul.Mesh.Model.Acl;

namespace Konsul.Mesh.Server.Features.Login;

internal sealed class AclBindingRuleRequest
{
    public AclBindingRule Rule { get; private set; } = new();

    private static JsonShape<AclBindingRuleRequest> Variables { get; } = new JsonShape<AclBindingRuleRequest>(() => new AclBindingRuleRequest())
        .Add("Name", static (ref r, d, p) => d.Rule = d.Rule with { TemplateVariable = JsonValues.String(ref r, p) });

    public static JsonShape<AclBindingRuleRequest> Shape { get; } = new JsonShape<AclBindingRuleRequest>(() => new AclBindingRuleRequest())
        .Add("ID", static (ref r, d, p) => d.Rule = d.Rule with { Id = JsonValues.String(ref r, p) })
        .Add("Description", static (ref r, d, p) => d.Rule = d.Rule with { Description = JsonValues.String(ref r, p) })
        .Add("AuthMethod", static (ref r, d, p) => d.Rule = d.Rule with { AuthMethod = JsonValues.String(ref r, p) })
        .Add("Selector", static (ref r, d, p) => d.Rule = d.Rule with { Selector = JsonValues.String(ref r, p) })
        .Add("BindType", static (ref r, d, p) => d.Rule = d.Rule with { BindType = TypeOf(JsonValues.String(ref r, p), p) })
        .Add("BindName", static (ref r, d, p) => d.Rule = d.Rule with { BindName = JsonValues.String(ref r, p) })
        .Add("BindVars", static (ref r, d, p) => d.Rule = d.Rule with { TemplateVariable = Variables.Read(ref r, p).Rule.TemplateVariable })
        .Ignore("CreateIndex", "ModifyIndex", "Namespace", "Partition");

    private static AclBindType TypeOf(string word, string path) => word switch
    {
        "service" => AclBindType.Service,
        "node" => AclBindType.Node,
        "role" => AclBindType.Role,
        "policy" => AclBindType.Policy,
        "templated-policy" => AclBindType.TemplatedPolicy,
        _ => throw new DecodeException($"field \"{path}\" must be \"service\", \"node\", \"role\", \"policy\" or \"templated-policy\""),
    };
}
