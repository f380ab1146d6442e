using System.Collections.Immutable;
using System.Text.Json;
using Konsul.Mesh.Api.Errors;
using Konsul.Mesh.Api.Json;
using Konsul.Mesh.Ca;
using Konsul.Mesh.State.Authority;

namespace Konsul.Mesh.Server.Features.Ca;

/// <summary>What the primary datacenter says to a secondary one: whom to trust, and its word for the secondary's own root.</summary>
internal sealed class PrimaryTrust
{
    public static JsonShape<PrimaryTrust> Shape { get; } = new JsonShape<PrimaryTrust>(() => new PrimaryTrust())
        .Add("ClusterID", static (ref r, d, p) => d.ClusterId = Guid.TryParseExact(JsonValues.String(ref r, p), "D", out var id)
            ? id
            : throw new DecodeException($"field \"{p}\" must be a UUID"))
        .Add("Roots", static (ref r, d, p) => d.Roots = JsonValues.List(ref r, p, JsonValues.Bytes))
        .Add("CrossSigned", static (ref r, d, p) => d.CrossSigned = JsonValues.Bytes(ref r, p))
        .Add("Datacenter", static (ref r, d, p) => d.Datacenter = JsonValues.String(ref r, p))
        .Open();

    /// <summary>The one that responds; empty from release 0.1.0.</summary>
    public string Datacenter { get; set; } = "";

    /// <summary>Names the trust domain.</summary>
    public Guid ClusterId { get; set; }

    /// <summary>DER of the roots, the one that signs first.</summary>
    public ImmutableArray<byte[]> Roots { get; set; } = [];

    /// <summary>The asker's root, certified by the primary's; empty when it brought none.</summary>
    public ReadOnlyMemory<byte> CrossSigned { get; set; }

    public string ActiveId => RootDescription.FromDer(Roots[0]).Id;

    /// <summary>As a secondary keeps them.</summary>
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
}
