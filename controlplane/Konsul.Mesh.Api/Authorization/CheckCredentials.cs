using System.Collections.Immutable;
using Konsul.Mesh.Model.Catalog;
using Konsul.Mesh.State.Acl;

namespace Konsul.Mesh.Api.Authorization;

/// <summary>Masks the parts of a check that may hold credentials: header values, the body, the URL's query and script arguments.</summary>
public static class CheckCredentials
{
    private const string Mask = "****";

    public static bool AreIn(HealthCheck check) => check.Definition is { Body.Length: > 0 } or { ScriptArgs.Length: > 1 }
        || !check.Definition.Header.Remove(CheckTargets.RestrictedHeader).IsEmpty
        || check.Definition.Http.Contains('?', StringComparison.Ordinal);

    /// <summary>The check as this reader may see it.</summary>
    public static HealthCheck Redact(this AclFilter sees, HealthCheck check)
    {
        if (!AreIn(check) || sees.CredentialsOf(check))
            return check;
        var definition = check.Definition;
        return check with
        {
            // An output that an earlier release stored may contain the URL.
            Output = definition.Http.Length == 0
                ? check.Output
                : check.Output.Replace(definition.Http, MaskQuery(definition.Http), StringComparison.Ordinal),
            Definition = definition with
            {
                Http = MaskQuery(definition.Http),
                Header = definition.Header.ToImmutableSortedDictionary(h => h.Key, _ => ImmutableArray.Create(Mask)),
                Body = definition.Body.Length > 0 ? Mask : "",
                ScriptArgs = definition.ScriptArgs is [var program, _, ..] ? [program, Mask] : definition.ScriptArgs,
            },
        };
    }

    public static string MaskQuery(string url) => url.Split('?', 2) is [var path, var query]
        ? $"{path}?{string.Join('&', query.Split('&').Select(p => p.Split('=') is [var name, [_, ..], ..] ? $"{name}={Mask}" : Mask))}"
        : url;
}
