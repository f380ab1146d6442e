using System.Collections.Immutable;
using System.Runtime.InteropServices;
using System.Text.Json;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;
using Konsul.Mesh.Api.Errors;
using Konsul.Mesh.Api.Json;
using Konsul.Mesh.Model;
using Konsul.Mesh.Model.Intentions;
using Konsul.Mesh.Model.Text;

namespace Konsul.Mesh.Server.Features.Intentions;

internal sealed class IntentionRequest : IHasFieldRules
{
    public static JsonTypeInfo<IntentionRequest> Shape => IntentionRequestJson.Default.IntentionRequest;

    [JsonPropertyName("SourceNS")]
    [JsonConverter(typeof(NamePart))]
    public string SourceNs { get; init; } = "";

    [JsonConverter(typeof(NamePart))]
    public string SourceName { get; init; } = "";

    public string SourcePeer { get; init; } = "";

    [JsonConverter(typeof(OnlyConsul))]
    public string SourceType { get; init; } = "";

    [JsonConverter(typeof(OnlyWord.DefaultPartition))]
    public string SourcePartition { get; init; } = "";

    [JsonPropertyName("DestinationNS")]
    [JsonConverter(typeof(NamePart))]
    public string DestinationNs { get; init; } = "";

    [JsonConverter(typeof(NamePart))]
    public string DestinationName { get; init; } = "";

    [JsonConverter(typeof(OnlyWord.DefaultPartition))]
    public string DestinationPartition { get; init; } = "";

    [JsonConverter(typeof(ActionWord))]
    public IntentionAction? Action { get; init; }

    public string Description { get; init; } = "";

    /// <summary>A JSON array in the config entry's format; empty if absent.</summary>
    [JsonPropertyName("Permissions")]
    [JsonConverter(typeof(Verbatim))]
    public ReadOnlyMemory<byte> PermissionsJson { get; init; }

    public ImmutableSortedDictionary<string, string> Meta { get; init; } = ImmutableSortedDictionary<string, string>.Empty;

    /// <summary>Clients before Consul 1.9 always send DefaultAddr and DefaultPort, which no Consul release ever used.</summary>
    FieldRules IHasFieldRules.FieldRules => new()
    {
        Ignored = ["DefaultAddr", "DefaultPort", "ID", "Precedence", "CreatedAt", "UpdatedAt", "CreateIndex", "ModifyIndex", "Hash"],
        Unsupported = [new("SourceSamenessGroup", UnsupportedField.Enterprise), new("JWT", "put it in a service-intentions entry")],
    };

    /// <summary>The qualified source. What the body omits, namespace or name, is taken from <paramref name="fallback"/>.</summary>
    public string Source(string fallback) => PeeredName.Of(
        Qualify(SourceNs, SourceName, PeeredName.ServiceOf(fallback)),
        SourcePeer.Length > 0 ? SourcePeer : PeeredName.PeerOf(fallback));

    /// <summary>The qualified destination. What the body omits, namespace or name, is taken from <paramref name="fallback"/>.</summary>
    public string Destination(string fallback) => Qualify(DestinationNs, DestinationName, fallback);

    private static string Qualify(string ns, string name, string fallback) =>
        QualifiedName.Of(ns.Length > 0 ? ns : QualifiedName.NamespaceOf(fallback), name.Length > 0 ? name : QualifiedName.NameOf(fallback));

    private static string Part(string text, FieldPath path) => text.Contains(QualifiedName.Separator, StringComparison.Ordinal)
        ? throw ApiException.BadRequest($"Invalid intention: {path} \"{JsonValues.Shown(text)}\" {Names.CheckName(text)}")
        : text;

    private static IntentionAction? ActionOf(string word, FieldPath path) => word switch
    {
        "" => null,
        "allow" => IntentionAction.Allow,
        "deny" => IntentionAction.Deny,
        _ => throw new DecodeException($"field \"{path}\" must be allow or deny, got \"{JsonValues.Shown(word)}\""),
    };

    internal sealed class NamePart() : TextConverter<string>(Part);

    internal sealed class ActionWord() : TextConverter<IntentionAction?>(ActionOf);

    internal sealed class OnlyConsul() : OnlyWord("consul");

    internal sealed class Verbatim : FieldConverter<ReadOnlyMemory<byte>>
    {
        protected override ReadOnlyMemory<byte> Read(ref Utf8JsonReader reader, FieldPath path) =>
            JsonMarshal.GetRawUtf8Value(JsonElement.ParseValue(ref reader)).ToArray();
    }
}

[JsonSourceGenerationOptions(GenerationMode = JsonSourceGenerationMode.Metadata)]
[JsonSerializable(typeof(IntentionRequest))]
internal sealed partial class IntentionRequestJson : JsonSerializerContext;
