using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;
using Konsul.Mesh.Api.Errors;
using Konsul.Mesh.Api.Json;
using Konsul.Mesh.Model.Acl;

namespace Konsul.Mesh.Server.Features.Login;

internal sealed class AclBindingRuleRequest : IHasFieldRules
{
    public static JsonTypeInfo<AclBindingRuleRequest> Shape => LoginJson.Default.AclBindingRuleRequest;

    [JsonIgnore]
    public AclBindingRule Rule { get; private init; } = new();

    [JsonPropertyName("ID")]
    public string Id { init => Rule = Rule with { Id = value }; }

    public string Description { init => Rule = Rule with { Description = value }; }

    public string AuthMethod { init => Rule = Rule with { AuthMethod = value }; }

    public string Selector { init => Rule = Rule with { Selector = value }; }

    [JsonConverter(typeof(BindTypeWord))]
    public AclBindType BindType { init => Rule = Rule with { BindType = value }; }

    public string BindName { init => Rule = Rule with { BindName = value }; }

    public Variables BindVars { init => Rule = Rule with { TemplateVariable = value.Name }; }

    FieldRules IHasFieldRules.FieldRules => new() { Ignored = ["CreateIndex", "ModifyIndex", "Namespace", "Partition"] };

    private static AclBindType TypeOf(string word, FieldPath path) => word switch
    {
        "service" => AclBindType.Service,
        "node" => AclBindType.Node,
        "role" => AclBindType.Role,
        "policy" => AclBindType.Policy,
        "templated-policy" => AclBindType.TemplatedPolicy,
        _ => throw new DecodeException($"field \"{path}\" must be \"service\", \"node\", \"role\", \"policy\" or \"templated-policy\""),
    };

    internal sealed class BindTypeWord() : TextConverter<AclBindType>(TypeOf);

    internal sealed class Variables
    {
        public string Name { get; init; } = "";
    }
}
