using Konsul.Mesh.Model.Acl;
using Konsul.Mesh.Server.Features.Diagnostics.Findings;

namespace Konsul.Mesh.Server.Features.Diagnostics;

/// <summary>Finds the ACL policies that lost their rules when an earlier release stored them.</summary>
internal static class PolicyChecks
{
    public static IEnumerable<Finding> Of(IEnumerable<AclPolicy> policies) =>
        policies.Select(policy => Problem(policy)?.About(policy.Name)).OfType<Finding>();

    private static Finding? Problem(AclPolicy policy)
    {
        var update = $"Run `konsulctl acl policy update {policy.Name} --rules @FILE`";
        if (AclRuleText.HasHiddenRules(policy.Rules))
        {
            return Finding.Error("Its lines end with CR alone, so the rules after a comment do not apply.", $"{update}.");
        }

        try
        {
            return AclRuleText.IsBlank(policy.Rules)
                ? Finding.Error("It has no rules.", $"{update}. If it is meant to have none, its rules are {AclRuleText.None}.")
                : null;
        }
        catch (FormatException e)
        {
            return Finding.Error($"Its rules are invalid: {e.Message}.", $"{update}.");
        }
    }
}
