using System.Collections.Immutable;
using System.Text.Json;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;
using Konsul.Mesh.Api.Json;
using Konsul.Mesh.Hosting.Options;
using Konsul.Mesh.Model.Sessions;

namespace Konsul.Mesh.Server.Features.Sessions;

/// <summary>The body of <c>/v1/session/create</c>. Unknown fields are ignored, as in Consul.</summary>
internal sealed class SessionRequest : IHasFieldRules
{
    /// <summary>A bare number below this is in seconds, otherwise in nanoseconds. Clients send both.</summary>
    private const ulong SecondsBelow = 1000;

    public static readonly TimeSpan DefaultLockDelay = TimeSpan.FromSeconds(15);

    public static JsonTypeInfo<SessionRequest> Shape => SessionRequestJson.Default.SessionRequest;

    public string Name { get; init; } = "";

    /// <summary>Empty for the receiving server's node.</summary>
    public string Node { get; init; } = "";

    public string Datacenter { get; init; } = "";

    [JsonConverter(typeof(LockDelayConverter))]
    public TimeSpan LockDelay { get; init; } = DefaultLockDelay;

    public string Behavior { get; init; } = "";

    /// <summary>As written; empty for no limit.</summary>
    [JsonPropertyName("TTL")]
    public string Ttl { get; init; } = "";

    /// <summary>Null if omitted, which selects the default. A value is added to that of <see cref="Checks"/>.</summary>
    public ImmutableArray<string>? NodeChecks
    {
        get;
        init => field = [.. (field ?? []).Union((value ?? []).Where(check => check.Length > 0), StringComparer.Ordinal)];
    }

    public ImmutableArray<string> Checks { get => NodeChecks ?? []; init => NodeChecks = value; }

    [JsonPropertyName("ServiceChecks")]
    public ImmutableArray<ServiceCheckBlock>? ServiceCheckBlocks { get; init; }

    [JsonIgnore]
    public ImmutableArray<SessionServiceCheck>? ServiceChecks =>
        ServiceCheckBlocks?.Select(check => new SessionServiceCheck(check.Id, check.Namespace)).ToImmutableArray();

    FieldRules IHasFieldRules.FieldRules => new() { IsOpen = true };

    internal sealed class ServiceCheckBlock : IHasFieldRules
    {
        [JsonPropertyName("ID")]
        public string Id { get; init; } = "";

        public string Namespace { get; init; } = "";

        FieldRules IHasFieldRules.FieldRules => new() { IsOpen = true };
    }

    internal sealed class LockDelayConverter : FieldConverter<TimeSpan>
    {
        protected override TimeSpan Read(ref Utf8JsonReader reader, FieldPath path)
        {
            if (reader.TokenType == JsonTokenType.Number && reader.TryGetUInt64(out var number) && number < SecondsBelow)
                return TimeSpan.FromSeconds(number);

            // Fractions of seconds count: python clients write "0.001s".
            return reader.TokenType == JsonTokenType.String && GoDuration.TryParse(reader.GetString(), out var text)
                ? text
                : JsonValues.Duration(ref reader, path);
        }
    }
}

[JsonSourceGenerationOptions(GenerationMode = JsonSourceGenerationMode.Metadata)]
[JsonSerializable(typeof(SessionRequest))]
internal sealed partial class SessionRequestJson : JsonSerializerContext;
