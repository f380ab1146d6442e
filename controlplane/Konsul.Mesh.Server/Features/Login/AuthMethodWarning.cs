using Konsul.Mesh.Api.Json;
using Konsul.Mesh.Model.Acl;
using Konsul.Mesh.Model.Filtering;
using Konsul.Mesh.State.Acl;

namespace Konsul.Mesh.Server.Features.Login;

/// <summary>A setting of an auth method or a binding rule that is accepted, but is probably a mistake. Both texts are sentences.</summary>
internal sealed record AuthMethodWarning(string Problem, string Fix)
{
    /// <summary>Printable ASCII, for a response header.</summary>
    public string Line => string.Concat($"{Problem} {Fix}".Select(c => c is >= ' ' and <= '~' ? c : '?'));

    /// <summary>The warnings of a method and of those of the rules that belong to it.</summary>
    /// <exception cref="FormatException">The method's configuration is invalid.</exception>
    public static IEnumerable<AuthMethodWarning> Of(AclAuthMethod method, IEnumerable<AclBindingRule> rules) =>
        [.. UnmappedClaims(method, rules.Where(rule => rule.AuthMethod == method.Id)), .. PlaintextRedirects(method)];

    /// <exception cref="FormatException">The method's configuration is invalid.</exception>
    public static IEnumerable<AuthMethodWarning> UnmappedClaims(AclAuthMethod method, IEnumerable<AclBindingRule> rules)
    {
        if (AuthMethodTypes.JwtConfigOf(method) is not { } config)
            return [];

        return
            from rule in rules
            from field in FilterParser.FieldsIn(rule.Selector).Where(IsUnmapped).Select(path => $"{path[0]}.{path[1]}").Distinct()
            select new AuthMethodWarning(
                $"The selector of the binding rule {rule.Id} uses {JsonValues.Shown(field)}, to which the auth method maps no claim. "
                + "It is empty for everyone, so a negated test of it matches everyone.",
                "Correct the name, or map a claim to it in ClaimMappings (value) or ListClaimMappings (list).");

        bool IsUnmapped(string[] path) => path switch
        {
            ["value", var name, ..] => !config.Values.ContainsValue(name),
            ["list", var name, ..] => !config.Lists.ContainsValue(name),
            _ => false,
        };
    }

    /// <summary>Warns of a binding rule whose role or policy does not exist. A bind name with a variable is not checked.</summary>
    public static AuthMethodWarning? MissingGrant(AclBindingRule rule, AclView acl)
    {
        var hasVariable = rule.BindName.Contains("${", StringComparison.Ordinal);
        var missing = rule.BindType switch
        {
            AclBindType.Role when acl.RoleByName(rule.BindName) is null => "role",
            AclBindType.Policy when acl.PolicyByName(rule.BindName) is null => "policy",
            _ => null,
        };
        return hasVariable || missing is null ? null : new AuthMethodWarning(
            $"There is no {missing} \"{JsonValues.Shown(rule.BindName)}\", so the binding rule grants nothing.",
            $"Create the {missing}, or correct the name.");
    }

    public static AuthMethodWarning? GlobalTokens(AclAuthMethod method) => method.TokenLocality != "global" ? null : new AuthMethodWarning(
        "TokenLocality is global, but the tokens of a login are not replicated to other datacenters.",
        "Create an auth method in each datacenter that needs one.");

    private static IEnumerable<AuthMethodWarning> PlaintextRedirects(AclAuthMethod method) =>
        from address in method.Type == AuthMethodTypes.Oidc ? OidcConfig.Parse(method.Config).AllowedRedirectUris : []
        where JwksLocation.Secure(address) is null
        select new AuthMethodWarning(
            $"The redirect address {DisplayText.Of(address, RedirectUris.MaxShown)} uses http, so a login sends its token in plain text.",
            "Serve the UI over HTTPS, and list that address instead.");
}
