using System.Collections.Immutable;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;
using Konsul.Mesh.Api.Json;

namespace Konsul.Mesh.Server.Features.Login.Oidc;

/// <summary>The body of a request to <c>/v1/acl/oidc/*</c>. Each route has its own fields.</summary>
internal class OidcRequest : IHasFieldRules
{
    public static JsonTypeInfo<AuthUrlBody> AuthUrl => OidcRequestJson.Default.AuthUrlBody;

    public static JsonTypeInfo<CallbackBody> Callback => OidcRequestJson.Default.CallbackBody;

    public static JsonTypeInfo<StartBody> DeviceAuth => OidcRequestJson.Default.StartBody;

    public static JsonTypeInfo<FinishBody> DeviceToken => OidcRequestJson.Default.FinishBody;

    public string AuthMethod { get; init; } = "";

    /// <summary>A secret of the client. Only the one who knows it can finish the login that it starts.</summary>
    public string ClientNonce { get; init; } = "";

    /// <summary>Goes into the token's description.</summary>
    [JsonIgnore]
    public ImmutableSortedDictionary<string, string> Meta { get; private init; } = ImmutableSortedDictionary<string, string>.Empty;

    [JsonIgnore]
    public string RedirectUri { get; private init; } = "";

    [JsonIgnore]
    public string State { get; private init; } = "";

    [JsonIgnore]
    public string Code { get; private init; } = "";

    /// <summary>The <c>iss</c> parameter of the redirect. Empty if it had none, and null if the client does not pass it on.</summary>
    [JsonIgnore]
    public string? Issuer { get; private init; }

    FieldRules IHasFieldRules.FieldRules => new() { Ignored = ["Namespace", "Partition"] };

    internal class StartBody : OidcRequest
    {
        [JsonPropertyName("Meta")]
        public ImmutableSortedDictionary<string, string> GivenMeta { get => Meta; init => Meta = value; }
    }

    internal sealed class AuthUrlBody : StartBody
    {
        [JsonPropertyName("RedirectURI")]
        public string GivenRedirectUri { init => RedirectUri = value; }
    }

    internal class FinishBody : OidcRequest
    {
        [JsonPropertyName("State")]
        public string GivenState { init => State = value; }
    }

    internal sealed class CallbackBody : FinishBody
    {
        [JsonPropertyName("Code")]
        public string GivenCode { init => Code = value; }

        public string Iss { init => Issuer = value; }
    }
}

[JsonSourceGenerationOptions(GenerationMode = JsonSourceGenerationMode.Metadata)]
[JsonSerializable(typeof(OidcRequest.AuthUrlBody))]
[JsonSerializable(typeof(OidcRequest.CallbackBody))]
[JsonSerializable(typeof(OidcRequest.StartBody))]
[JsonSerializable(typeof(OidcRequest.FinishBody))]
internal sealed partial class OidcRequestJson : JsonSerializerContext;
