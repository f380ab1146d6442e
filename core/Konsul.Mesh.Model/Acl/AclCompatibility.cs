using System.Text.Json;

namespace Konsul.Mesh.Model.Acl;

/// <summary>Detects the ACL records that a 0.1.0 server would store but misread.</summary>
public static class AclCompatibility
{
    private static readonly string[] NewKubernetesFields = ["InCluster", "Audiences", "VerifyPod"];

    public static bool UsesNamespaces(AclRecord record) => record switch
    {
        AclToken token => IsQualified(token.Grants),
        AclRole role => IsQualified(role.Grants),
        AclPolicy policy => HasNewBlock(policy.Rules),
        AclAuthMethod { Type: "kubernetes" } method => HasNewField(method.Config),
        _ => false,
    };

    private static bool IsQualified(AclGrants grants) => grants.TemplatedPolicies.Any(t => t.IsQualified)
        || grants.ServiceIdentities.Any(s => s.ServiceName.Contains(QualifiedName.Separator, StringComparison.Ordinal));

    private static bool HasNewBlock(string rules)
    {
        try
        {
            return AclRuleParser.HasNewBlock(rules);
        }
        catch (FormatException)
        {
            return false;
        }
    }

    private static bool HasNewField(string config)
    {
        try
        {
            return JsonElement.Parse(config) is { ValueKind: JsonValueKind.Object } fields
                && fields.EnumerateObject().Any(field => NewKubernetesFields.Contains(field.Name, StringComparer.OrdinalIgnoreCase));
        }
        catch (JsonException)
        {
            return false;
        }
    }
}
