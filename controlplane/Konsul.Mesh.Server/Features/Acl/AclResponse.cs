using System.Globalization;
using System.Security.Cryptography;
using System.Text;
using System.Text.Json;
using Konsul.Mesh.Api.Authorization;
using Konsul.Mesh.Api.Json;
using Konsul.Mesh.Model.Acl;
using Konsul.Mesh.State.Acl;

namespace Konsul.Mesh.Server.Features.Acl;

/// <summary>Writes tokens, policies and roles in Consul's format, omitting dangling links.</summary>
internal static class AclResponse
{
    private const string Hidden = "<hidden>";

    /// <param name="acl">Resolves the names of linked policies and roles.</param>
    /// <param name="secret">Whether the caller may see the secret ID.</param>
    /// <param name="more">Writes further fields.</param>
    public static void WriteToken(Utf8JsonWriter writer, AclToken token, AclView acl, bool secret, Action<Utf8JsonWriter>? more = null)
    {
        writer.WriteStartObject();
        writer.WriteString("AccessorID", token.Id);
        writer.WriteString("SecretID", secret ? token.SecretId : Hidden);
        writer.WriteString("Description", token.Description);
        WriteGrants(writer, token.Grants, acl);
        WriteLinks(writer, "Roles", token.Roles.Select(acl.Role).OfType<AclRole>().Select(r => (r.Id, r.Name)));
        writer.WriteBoolean("Local", token.Local);
        writer.WriteNonEmpty("AuthMethod", token.AuthMethod);
        writer.WriteNonEmpty("Username", acl.UsernameOf(token) ?? "");
        if (token.ExpirationTime is { } end)
            writer.WriteTime("ExpirationTime", end);
        writer.WriteTime("CreateTime", token.CreateTime);
        WriteEnd(writer, token, more);
    }

    public static void WritePolicy(Utf8JsonWriter writer, AclPolicy policy) => WritePolicy(writer, policy, rules: true);

    /// <summary>The list form, without rules.</summary>
    public static void WritePolicyHead(Utf8JsonWriter writer, AclPolicy policy) => WritePolicy(writer, policy, rules: false);

    public static void WriteRole(Utf8JsonWriter writer, AclRole role, AclView acl)
    {
        writer.WriteStartObject();
        writer.WriteString("ID", role.Id);
        writer.WriteString("Name", role.Name);
        writer.WriteString("Description", role.Description);
        WriteGrants(writer, role.Grants, acl);
        WriteEnd(writer, role);
    }

    public static void WriteTemplate(Utf8JsonWriter writer, AclTemplate template)
    {
        writer.WriteStartObject();
        writer.WriteString("TemplateName", template.Name);
        writer.WriteString("Schema", template.TakesName ? """{"type":"object","properties":{"name":{"type":"string"}},"required":["name"]}""" : "");
        writer.WriteString("Template", template.Text);
        writer.WriteString("Description", template.Description);
        writer.WriteEndObject();
    }

    /// <summary>Writes the token's effective policies and roles, and the resolving server.</summary>
    public static void WriteExpanded(Utf8JsonWriter writer, AclToken token, AclView acl, IAclResolver resolver, string datacenter, string node)
    {
        writer.WritePropertyName("ExpandedPolicies");
        writer.WriteList(acl.PoliciesOf(token, datacenter), WritePolicy);
        writer.WritePropertyName("ExpandedRoles");
        writer.WriteList(token.Roles.Select(acl.Role).OfType<AclRole>(), (w, role) => WriteRole(w, role, acl));
        writer.WriteNull("NamespaceDefaultPolicyIDs");
        writer.WriteNull("NamespaceDefaultRoleIDs");
        writer.WriteString("AgentACLDefaultPolicy", resolver.AllowsByDefault ? "allow" : "deny");
        writer.WriteString("AgentACLDownPolicy", "extend-cache");
        writer.WriteString("ResolvedByAgent", node);
    }

    private static void WritePolicy(Utf8JsonWriter writer, AclPolicy policy, bool rules)
    {
        writer.WriteStartObject();
        writer.WriteString("ID", policy.Id);
        writer.WriteString("Name", policy.Name);
        writer.WriteString("Description", policy.Description);
        if (rules)
            writer.WriteString("Rules", policy.Rules);
        if (!policy.Datacenters.IsEmpty)
            writer.WriteStrings("Datacenters", policy.Datacenters);
        WriteEnd(writer, policy);
    }

    private static void WriteGrants(Utf8JsonWriter writer, AclGrants grants, AclView acl)
    {
        WriteLinks(writer, "Policies", grants.Policies.Select(acl.Policy).OfType<AclPolicy>().Select(p => (p.Id, p.Name)));
        WriteSome(writer, "ServiceIdentities", grants.ServiceIdentities, static (w, identity) =>
        {
            w.WriteString("ServiceName", identity.ServiceName);
            if (!identity.Datacenters.IsEmpty)
                w.WriteStrings("Datacenters", identity.Datacenters);
        });
        WriteSome(writer, "NodeIdentities", grants.NodeIdentities, static (w, identity) =>
        {
            w.WriteString("NodeName", identity.NodeName);
            w.WriteString("Datacenter", identity.Datacenter);
        });
        WriteSome(writer, "TemplatedPolicies", grants.TemplatedPolicies, static (w, templated) =>
        {
            w.WriteString("TemplateName", templated.TemplateName);
            if (templated.Name.Length > 0)
            {
                w.WriteStartObject("TemplateVariables");
                w.WriteString("name", templated.Name);
                w.WriteEndObject();
            }

            if (!templated.Datacenters.IsEmpty)
                w.WriteStrings("Datacenters", templated.Datacenters);
        });
    }

    private static void WriteLinks(Utf8JsonWriter writer, string name, IEnumerable<(string Id, string Name)> links) =>
        WriteSome(writer, name, links.ToList(), static (w, link) =>
        {
            w.WriteString("ID", link.Id);
            w.WriteString("Name", link.Name);
        });

    private static void WriteSome<T>(Utf8JsonWriter writer, string name, IReadOnlyList<T> items, Action<Utf8JsonWriter, T> fields)
    {
        if (items.Count == 0)
            return;
        writer.WritePropertyName(name);
        writer.WriteList(items, (w, item) =>
        {
            w.WriteStartObject();
            fields(w, item);
            w.WriteEndObject();
        });
    }

    /// <summary>The hash is for comparing only: it changes when the content does.</summary>
    private static void WriteEnd(Utf8JsonWriter writer, AclRecord record, Action<Utf8JsonWriter>? more = null)
    {
        writer.WriteBase64String("Hash", SHA256.HashData(Encoding.UTF8.GetBytes(string.Create(CultureInfo.InvariantCulture, $"{record.Id} {record.ModifyIndex}"))));
        writer.WriteIndexes(record.CreateIndex, record.ModifyIndex);
        more?.Invoke(writer);
        writer.WriteEndObject();
    }
}
