using System.Globalization;
using System.Text.Json;
using System.Text.Json.Nodes;
using Konsul.Mesh.Cli.Api;
using Konsul.Mesh.Model.Acl;

namespace Konsul.Mesh.Cli.Commands.Migrate;

/// <summary>Policies, roles, tokens, auth methods and binding rules in one form that can be compared across clusters and written.</summary>
internal static class AclRecords
{
    public const string Hidden = "<hidden>";

    private const string UsesPkce = "OIDCClientUsePKCE";

    /// <summary>
    /// Fields that each cluster assigns for itself. Any field that is not known here is kept, so the target rejects it by name.
    /// </summary>
    private static readonly string[] Assigned = ["ID", "Hash", "CreateIndex", "ModifyIndex", "CreateTime", "Namespace", "Partition"];

    private static readonly string[] Sets =
        ["Policies", "Roles", "ServiceIdentities", "NodeIdentities", "TemplatedPolicies", "Datacenters"];

    /// <summary>Built-in policies have the same ID everywhere, but Consul lets them be renamed.</summary>
    public static bool IsBuiltIn(JsonNode policy) => AclPolicy.BuiltIns.Any(p => p.Id == policy.Text("ID"));

    public static JsonObject Portable(JsonObject record)
    {
        var copy = record.DeepClone().AsObject();
        Array.ForEach(Assigned, field => copy.Remove(field));
        RemoveLabels(copy);
        if (copy.Text("TokenLocality") == "local")
        {
            // It is the default, which Consul leaves out.
            copy.Remove("TokenLocality");
        }

        foreach (var link in copy.Items("Policies").Concat(copy.Items("Roles")))
        {
            link.AsObject().Remove(IsBuiltIn(link) ? "Name" : "ID");
        }

        foreach (var templated in copy.Items("TemplatedPolicies"))
        {
            templated.AsObject().Remove("TemplateID");
            if (templated["TemplateVariables"] is JsonObject variables)
            {
                CapitalizeName(variables);
            }
        }

        if (copy["BindVars"] is JsonObject bound)
        {
            CapitalizeName(bound);
        }

        // Go's times have nanoseconds, which do not survive the round trip.
        if (ExpirationOf(copy) is { } end)
        {
            copy["ExpirationTime"] = end.UtcDateTime.ToString("s", CultureInfo.InvariantCulture) + "Z";
        }

        var portable = Prune(copy)?.AsObject() ?? [];
        if (copy["Config"].Member(UsesPkce)?.GetValueKind() == JsonValueKind.False)
        {
            // Unlike the other flags it is on by default.
            (portable["Config"] ??= new JsonObject())[UsesPkce] = false;
        }

        foreach (var field in Sets.Where(f => portable[f] is JsonArray))
        {
            portable[field] = portable[field]!.AsArray().SortedBy(item => item!.ToJsonString());
        }

        return portable;
    }

    /// <summary>
    /// A source's record as the target would show its copy. The target hides the secrets of an <c>oidc</c> method, and gives it a token
    /// lifetime if it has none.
    /// </summary>
    public static JsonObject AsShownByTarget(JsonObject source, JsonObject target)
    {
        if (source.Text("Type") != AclAuthMethod.OidcType)
            return source;

        var shown = source.DeepClone().AsObject();
        var config = shown["Config"];
        var clientKey = config.Member("OIDCClientAssertion").Member("PrivateKey").Member("PemKey");
        foreach (var secret in new[] { config.Member("OIDCClientSecret"), clientKey }.OfType<JsonNode>())
            secret.Parent![secret.GetPropertyName()] = Hidden;
        shown["MaxTokenTTL"] ??= target["MaxTokenTTL"]?.DeepClone();
        return shown;
    }

    /// <summary>The names of the fields that differ, or null.</summary>
    public static string? Difference(JsonObject a, JsonObject b, params string[] ignored) =>
        a.Concat(b).Select(p => p.Key).Except(ignored).Where(f => !JsonNode.DeepEquals(a[f], b[f])).ToList() is { Count: > 0 } fields
            ? string.Join(", ", fields)
            : null;

    public static DateTimeOffset? ExpirationOf(JsonNode token) =>
        DateTimeOffset.TryParse(token.Text("ExpirationTime"), CultureInfo.InvariantCulture, DateTimeStyles.AssumeUniversal, out var end)
            ? end
            : null;

    /// <summary>A token's name is only a label, which grants nothing. Here the description serves that purpose.</summary>
    private static void RemoveLabels(JsonObject record)
    {
        record.Remove("TokenNameFormat");
        if (record.ContainsKey("AccessorID") && record.Remove("Name", out var name) && record.Text("Description").Length == 0)
        {
            record["Description"] = name;
        }
    }

    /// <summary>Consul's servers write this one field in lower case.</summary>
    private static void CapitalizeName(JsonObject variables)
    {
        if (variables.Remove("name", out var name))
        {
            variables["Name"] = name;
        }
    }

    /// <summary>Sorts fields and drops zero values, which one side writes and the other omits.</summary>
    private static JsonNode? Prune(JsonNode? node) => node switch
    {
        JsonObject map => new JsonObject(map.OrderBy(p => p.Key, StringComparer.Ordinal)
            .Select(p => KeyValuePair.Create(p.Key, Prune(p.Value))).Where(p => p.Value is not null)) is { Count: > 0 } rest ? rest : null,
        JsonArray { Count: > 0 } list => new JsonArray([.. list.Select(item => Prune(item) ?? item?.DeepClone() ?? "")]),
        JsonValue value when value.GetValueKind() != JsonValueKind.False && JsonReading.Text(value).Length > 0 => value.DeepClone(),
        _ => null,
    };
}
