using System.Collections.Immutable;
using System.Text.Json.Serialization;
using Konsul.Mesh.Model.ConfigEntries.Parts;

namespace Konsul.Mesh.Model.ConfigEntries;

/// <summary>
/// A <c>jwt-provider</c> entry describes an issuer of JSON Web Tokens and how to verify them. Intentions and ingress gateways refer to it
/// by its name.
/// </summary>
public sealed record JwtProvider : ConfigEntry
{
    public const string KindWord = "jwt-provider";

    /// <summary>As the only value of <see cref="Audiences"/>, it accepts every token.</summary>
    public const string AnyAudience = "*";

    public override string Kind => KindWord;

    /// <summary>Says where the issuer's public keys come from. Set exactly one of <c>Local</c> and <c>Remote</c> in it.</summary>
    /// <field default="required"/>
    [JsonPropertyName("JSONWebKeySet")]
    public JsonWebKeySetConfig? JsonWebKeySet { get; init; }

    /// <summary>Gives the value that a token's <c>iss</c> claim must have.</summary>
    /// <field default="any issuer"/>
    public string Issuer { get; init => field = value ?? ""; } = "";

    /// <summary>Lists values of which a token's <c>aud</c> claim must have at least one. The only value <c>*</c> accepts any.</summary>
    /// <field default="required"/>
    public ImmutableArray<string> Audiences { get; init => field = value.IsDefault ? [] : value; } = [];

    /// <summary>Lists where a request may carry the token. Each item sets exactly one of its fields.</summary>
    /// <field default="`Authorization: Bearer`, then the query parameter `access_token`"/>
    public ImmutableArray<JwtLocation> Locations { get; init => field = value.IsDefault ? [] : value; } = [];

    /// <summary>Passes the verified claims to the app in a header.</summary>
    public JwtForwarding? Forwarding { get; init; }

    /// <summary>Sets by how many seconds a token may be expired, or not yet valid.</summary>
    /// <field default="`30`"/>
    public int ClockSkewSeconds { get; init; }

    /// <summary>Sizes the cache of verified tokens.</summary>
    /// <field default="16,000 tokens"/>
    public JwtCacheConfig? CacheConfig { get; init; }

    /// <summary>The audiences that a proxy compares with a token's; empty for any.</summary>
    public ImmutableArray<string> RequiredAudiences() => Audiences is [AnyAudience] ? [] : Audiences;
}
