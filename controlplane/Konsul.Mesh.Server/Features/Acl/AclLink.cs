using System.Collections.Immutable;
using System.Text.Json.Serialization;
using Konsul.Mesh.Api.Errors;
using Konsul.Mesh.Api.Json;
using Konsul.Mesh.Model.Acl;

namespace Konsul.Mesh.Server.Features.Acl;

/// <summary>A reference to a policy or role, by ID or name.</summary>
internal sealed class AclLink : IHasFieldRules
{
    [JsonPropertyName("ID")]
    public string Id { get; init; } = "";

    public string Name { get; init; } = "";

    FieldRules IHasFieldRules.FieldRules => new() { IsOpen = true };

    /// <exception cref="DecodeException">The body is malformed.</exception>
    public static AclLink Decode(ReadOnlySpan<byte> body) => AclRequestJson.Default.AclLink.Decode(body);

    /// <returns>The distinct IDs.</returns>
    /// <exception cref="ApiException">400: a link's target does not exist.</exception>
    public static ImmutableArray<string> Resolve<T>(IEnumerable<AclLink> links, string kind, Func<string, T?> byId, Func<string, T?> byName)
        where T : AclRecord =>
        [.. links.Select(link => (link.Id.Length > 0 ? byId(link.Id) : byName(link.Name))?.Id ??
            throw ApiException.BadRequest($"No such ACL {kind} with {(link.Id.Length > 0 ? "ID" : "name")} \"{JsonValues.Shown(link.Id.Length > 0 ? link.Id : link.Name)}\""))
            .Distinct(StringComparer.Ordinal)];
}
