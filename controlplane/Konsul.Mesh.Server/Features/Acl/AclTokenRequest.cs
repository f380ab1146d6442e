using System.Collections.Immutable;
using System.Globalization;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;
using Konsul.Mesh.Api.Errors;
using Konsul.Mesh.Api.Json;

namespace Konsul.Mesh.Server.Features.Acl;

/// <summary>A token create or update request. Clients may send back a token as they read it.</summary>
internal sealed class AclTokenRequest : AclGrantsRequest, IHasFieldRules
{
    public static JsonTypeInfo<AclTokenRequest> Shape => AclRequestJson.Default.AclTokenRequest;

    [JsonPropertyName("AccessorID")]
    public string AccessorId { get; init; } = "";

    [JsonPropertyName("SecretID")]
    public string SecretId { get; init; } = "";

    public string Description { get; init; } = "";

    public ImmutableArray<AclLink> Roles { get; init; } = [];

    public bool Local { get; init; }

    /// <summary>Zero for none.</summary>
    [JsonPropertyName("ExpirationTTL")]
    public TimeSpan ExpirationTtl { get; init; }

    /// <summary>Null for none.</summary>
    [JsonConverter(typeof(TimeText))]
    public DateTimeOffset? ExpirationTime { get; init; }

    FieldRules IHasFieldRules.FieldRules => new()
    {
        Ignored =
        [
            "ID", "AuthMethod", "AuthMethodNamespace", "Username", "CreateTime", "Hash", "Legacy", "Rules", "CreateIndex",
            "ModifyIndex", "Namespace", "Partition", "IDPLogoutURL",
        ],
        Unsupported = [new("Name", "use Description")],
    };

    private static DateTimeOffset? Time(string text, FieldPath path) =>
        !DateTimeOffset.TryParse(text, CultureInfo.InvariantCulture, DateTimeStyles.AssumeUniversal, out var time)
            ? throw new DecodeException($"field \"{path}\" must be an RFC 3339 time such as \"2030-01-02T15:04:05Z\"")
            : time.Year > 1 ? time : null;

    internal sealed class TimeText() : TextConverter<DateTimeOffset?>(Time);
}
