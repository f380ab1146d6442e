using Konsul.Mesh.Api.Errors;
using Konsul.Mesh.Model;

namespace Konsul.Mesh.Api.Json;

/// <summary>Validates the namespace that a client names in a query, a header, gRPC metadata or a body.</summary>
public static class NamespaceField
{
    /// <summary>The field's namespace, else the enclosing one; empty for the default one.</summary>
    /// <exception cref="ApiException">400: the name is invalid, or the enclosing namespace is another non-default one.</exception>
    public static string Resolve(string? field, string enclosing)
    {
        if (string.IsNullOrEmpty(field))
            return enclosing;
        if (NamespacedKey.CheckNamespace(field) is { } reason)
            throw ApiException.BadRequest($"Invalid namespace: \"{JsonValues.Shown(field)}\" {reason}");
        if (enclosing.Length > 0 && enclosing != field)
            throw ApiException.BadRequest($"Invalid namespace: \"{field}\" conflicts with \"{enclosing}\" in the same request");
        return NamespacedKey.IsDefault(field) ? "" : field;
    }
}
