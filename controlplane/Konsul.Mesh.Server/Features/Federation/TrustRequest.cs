using System.Text.Json;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;
using Konsul.Mesh.Api.Json;

namespace Konsul.Mesh.Server.Features.Federation;

/// <summary>The body of a request that the join token authenticates.</summary>
internal sealed class TrustRequest : IHasFieldRules
{
    public static JsonTypeInfo<TrustRequest> Shape => TrustRequestJson.Default.TrustRequest;

    FieldRules IHasFieldRules.FieldRules => new() { IsOpen = true };

    /// <summary>The calling datacenter.</summary>
    public string Datacenter { get; set; } = "";

    /// <summary>Prevents replay of an old response.</summary>
    public string Nonce { get; set; } = "";

    /// <summary>In Unix seconds. Prevents replaying a request to have an old root cross-signed again.</summary>
    public ulong AskedAt { get; set; }

    /// <summary>The caller's DER-encoded root to cross-sign; empty to only fetch the primary's roots.</summary>
    public ReadOnlyMemory<byte> Root { get; set; }

    /// <summary>In a status request: the root for <see cref="DatacenterStatus.TrustsRoot"/>; empty for none.</summary>
    [JsonPropertyName("RootID")]
    public string RootId { get; set; } = "";

    /// <summary>In a status request: the cluster ID of the caller's CA.</summary>
    [JsonPropertyName("ClusterID")]
    public string ClusterId { get; set; } = "";

    /// <summary>In a status request: the caller's <see cref="DatacenterAnnouncement"/>, so that it can be asked in return.</summary>
    public ReadOnlyMemory<byte> Announcement { get; set; }

    public void Write(Utf8JsonWriter writer)
    {
        writer.WriteStartObject();
        writer.WriteString(nameof(Datacenter), Datacenter);
        writer.WriteString(nameof(Nonce), Nonce);
        writer.WriteNumber(nameof(AskedAt), AskedAt);
        writer.WriteBase64String(nameof(Root), Root.Span);
        writer.WriteString("RootID", RootId);
        writer.WriteString("ClusterID", ClusterId);
        writer.WriteBase64String(nameof(Announcement), Announcement.Span);
        writer.WriteEndObject();
    }
}

[JsonSourceGenerationOptions(GenerationMode = JsonSourceGenerationMode.Metadata)]
[JsonSerializable(typeof(TrustRequest))]
internal sealed partial class TrustRequestJson : JsonSerializerContext;
