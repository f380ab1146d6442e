using System.Text.Json;
using System.Text.Json.Nodes;
using Konsul.Mesh.Api.Json;
using Konsul.Mesh.Model.Acl;

namespace Konsul.Mesh.Server.Features.Login;

/// <summary>Auth methods and their binding rules as Consul shows them.</summary>
internal static class AuthMethodResponse
{
    private const string Secret = "ServiceAccountJWT";

    /// <param name="secrets">Whether the caller may see secrets.</param>
    public static void Write(Utf8JsonWriter writer, AclAuthMethod method, bool secrets)
    {
        WriteHead(writer, method);
        var config = JsonNode.Parse(method.Config)!.AsObject();
        if (!secrets)
            AuthMethodSecret.Hide(AuthMethodSecret.Find(config, Secret));
        foreach (var secret in AuthMethodSecret.All)
            secret.HideIn(config);
        writer.WritePropertyName("Config");
        config.WriteTo(writer);
        writer.WriteIndexes(method.CreateIndex, method.ModifyIndex);
        writer.WriteEndObject();
    }

    /// <summary>The list form, without the configuration.</summary>
    public static void WriteStub(Utf8JsonWriter writer, AclAuthMethod method)
    {
        WriteHead(writer, method);
        writer.WriteIndexes(method.CreateIndex, method.ModifyIndex);
        writer.WriteEndObject();
    }

    public static void WriteRule(Utf8JsonWriter writer, AclBindingRule rule)
    {
        writer.WriteStartObject();
        writer.WriteString("ID", rule.Id);
        writer.WriteString("Description", rule.Description);
        writer.WriteString("AuthMethod", rule.AuthMethod);
        writer.WriteString("Selector", rule.Selector);
        writer.WriteString("BindType", rule.BindType == AclBindType.TemplatedPolicy ? "templated-policy" : rule.BindType.ToString().ToLowerInvariant());
        writer.WriteString("BindName", rule.BindName);
        if (rule.TemplateVariable.Length > 0)
        {
            writer.WriteStartObject("BindVars");
            writer.WriteString("Name", rule.TemplateVariable);
            writer.WriteEndObject();
        }

        writer.WriteIndexes(rule.CreateIndex, rule.ModifyIndex);
        writer.WriteEndObject();
    }

    private static void WriteHead(Utf8JsonWriter writer, AclAuthMethod method)
    {
        writer.WriteStartObject();
        writer.WriteString("Name", method.Id);
        writer.WriteString("Type", method.Type);
        writer.WriteNonEmpty("DisplayName", method.DisplayName);
        writer.WriteString("Description", method.Description);
        if (method.MaxTokenTtl > TimeSpan.Zero)
            writer.WriteDuration("MaxTokenTTL", method.MaxTokenTtl);
        writer.WriteString("TokenLocality", method.TokenLocality);
    }
}
