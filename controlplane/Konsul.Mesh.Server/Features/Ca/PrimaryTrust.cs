using System.Collections.Immutable;
using System.Text.Json;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;
using Konsul.Mesh.Api.Errors;
using Konsul.Mesh.Api.Json;
using Konsul.Mesh.Ca;
using Konsul.Mesh.State.Authority;

namespace Konsul.Mesh.Server.Features.Ca;

/// <summary>The primary datacenter's response to a secondary: the trusted roots and the secondary's cross-signed root.</summary>
internal sealed class PrimaryTrust : IHasFieldRules
{
    public static JsonTypeInfo<PrimaryTrust> Shape => CaRequestJson.Default.PrimaryTrust;

    FieldRules IHasFieldRules.FieldRules => new() { IsOpen = true };

    /// <summary>The responding datacenter.</summary>
    public string Datacenter { get; set; } = "";

    /// <summary>Names the trust domain.</summary>
    [JsonPropertyName("ClusterID")]
    [JsonConverter(typeof(ClusterIdText))]
    public Guid ClusterId { get; set; }

    /// <summary>DER-encoded roots, the active one first.</summary>
    public ImmutableArray<byte[]> Roots { get; set; } = [];

    /// <summary>The caller's root, cross-signed by the primary; empty if none was sent.</summary>
    public ReadOnlyMemory<byte> CrossSigned { get; set; }

    public string ActiveId => RootDescription.FromDer(Roots[0]).Id;

    /// <summary>Converts the roots to the form that a secondary stores.</summary>
    public IEnumerable<CaRoot> ToRoots(string datacenter, DateTimeOffset now) => Roots.Select(der =>
    {
        var description = RootDescription.FromDer(der);
        return new CaRoot { Id = description.Id, Name = description.Name, Certificate = der, Active = false, CreatedAt = now, Datacenter = datacenter };
    });

    public void Write(Utf8JsonWriter writer)
    {
        writer.WriteStartObject();
        writer.WriteString("ClusterID", ClusterId.ToString("D"));
        writer.WriteString(nameof(Datacenter), Datacenter);
        writer.WriteStartArray(nameof(Roots));
        foreach (var root in Roots)
            writer.WriteBase64StringValue(root);
        writer.WriteEndArray();
        writer.WriteBase64String(nameof(CrossSigned), CrossSigned.Span);
        writer.WriteEndObject();
    }

    internal sealed class ClusterIdText() : TextConverter<Guid>((text, path) =>
        Guid.TryParseExact(text, "D", out var id) ? id : throw new DecodeException($"field \"{path}\" must be a UUID"));
}
