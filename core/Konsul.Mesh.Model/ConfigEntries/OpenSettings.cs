using Konsul.Mesh.Model.ConfigEntries.Parts;
using Konsul.Mesh.Model.Intentions;

namespace Konsul.Mesh.Model.ConfigEntries;

/// <summary>
/// Finds the restrictions that admit everyone because they are empty, as a template without values leaves them. New entries are refused.
/// Stored ones keep their meaning, and <c>konsulctl check</c> reports them.
/// </summary>
public static class OpenSettings
{
    private const string AnyClient = "list the clients to admit, or write [\"0.0.0.0/0\", \"::/0\"] for any client";
    private const string AnyAudience = "list the aud values of this app's tokens, or write [\"*\"] for any audience";

    public static IEnumerable<OpenSetting> Of(ConfigEntry entry) => entry switch
    {
        JwtProvider { Audiences.IsEmpty: true } =>
            [new("Audiences", "Audiences is required, or the provider accepts the tokens of the issuer's other apps", AnyAudience)],
        IngressGateway gateway => EmptyPolicies(gateway),
        _ => [],
    };

    /// <exception cref="ConfigEntryException">Names the first such setting.</exception>
    public static void Refuse(ConfigEntry entry)
    {
        if (Of(entry).FirstOrDefault() is { } open)
        {
            throw new ConfigEntryException(open.Field, $"{open.Problem}: {open.Advice}");
        }

        if (entry is JwtProvider { Audiences: var audiences })
        {
            Rule.Require(!audiences.Any(string.IsNullOrWhiteSpace), "Audiences", $"Audiences has an empty value: {AnyAudience}");
            var isMixed = audiences.Length > 1 && audiences.Contains(JwtProvider.AnyAudience);
            Rule.Require(!isMixed, "Audiences", $"Audiences has \"*\" beside other values: {AnyAudience}");
        }
    }

    /// <summary>Refuses a null or empty member that only the input shows, because an entry does not tell it from one left out.</summary>
    /// <exception cref="ConfigEntryException">The member is an allowlist, or holds one.</exception>
    internal static void RefuseEmptyMember(Type owner, string member, string path, bool isNull)
    {
        if (owner == typeof(EdgePolicy) && member == nameof(EdgePolicy.AllowedSources))
        {
            throw new ConfigEntryException(path, $"{path} must not be empty: {AnyClient}");
        }

        // Consul's Go client, which Terraform uses too, omits an unset list of methods, so a null is a list that someone emptied.
        if (owner == typeof(IntentionHttpMatch) && member == nameof(IntentionHttpMatch.Methods))
        {
            throw new ConfigEntryException(path, $"{path} must not be empty: list the methods, or leave it out for any method");
        }

        if (owner == typeof(IngressService) && member == nameof(IngressService.Edge) && isNull)
        {
            throw new ConfigEntryException(path, $"{path} is empty, so it admits every client: in AllowedSources, {AnyClient}");
        }
    }

    /// <summary>That is all that remains of an empty allowlist once an earlier release has parsed it.</summary>
    private static IEnumerable<OpenSetting> EmptyPolicies(IngressGateway gateway) =>
        from listener in gateway.Listeners.Index()
        from service in listener.Item.Services.Index()
        where service.Item.Edge is { MaxRequestBytes: null, Compress: null } edge && !edge.RestrictsAccess()
        let field = $"Listeners[{listener.Index}].Services[{service.Index}].Edge"
        select new OpenSetting(field, $"{field} is empty, so it admits every client", $"in AllowedSources, {AnyClient}");
}
