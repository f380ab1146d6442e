using System.Buffers.Text;
using System.Security.Cryptography;
using System.Text;
using System.Text.Json.Serialization;

namespace Konsul.Mesh.Server.Features.Login.Oidc;

/// <summary>
/// A login in progress. The client carries it, encrypted, so that no server stores it and any server can finish it. It is part of a URL,
/// so the names are short, and the login's random values are derived from one seed.
/// </summary>
internal sealed record LoginState
{
    private const int SeedBytes = 32;

    [JsonPropertyName("s")]
    public required byte[] Seed { get; init; }

    /// <summary>In Unix seconds.</summary>
    [JsonPropertyName("e")]
    public long Expires { get; init; }

    [JsonPropertyName("c")]
    public required byte[] ClientNonceHash { get; init; }

    /// <summary>Set in the code flow.</summary>
    [JsonPropertyName("r")]
    public string? RedirectUri { get; init; }

    /// <summary>Set in the device flow.</summary>
    [JsonPropertyName("d")]
    public string? DeviceCode { get; init; }

    [JsonPropertyName("m")]
    public Dictionary<string, string>? Meta { get; init; }

    /// <summary>Names the login in the record that it is finished.</summary>
    [JsonIgnore]
    public string Id => Derive("id");

    /// <summary>The provider repeats it in the ID token.</summary>
    [JsonIgnore]
    public string Nonce => Derive("nonce");

    /// <summary>PKCE's secret (RFC 7636), which only the servers and, in the end, the provider see.</summary>
    [JsonIgnore]
    public string CodeVerifier => Derive("verifier");

    [JsonIgnore]
    public string CodeChallenge => Base64Url.EncodeToString(SHA256.HashData(Encoding.ASCII.GetBytes(CodeVerifier)));

    public static LoginState For(OidcRequest request) => new()
    {
        Seed = RandomNumberGenerator.GetBytes(SeedBytes),
        ClientNonceHash = Hash(request.ClientNonce),
        Meta = request.Meta.IsEmpty ? null : new(request.Meta),
    };

    public bool BelongsTo(string clientNonce) => CryptographicOperations.FixedTimeEquals(ClientNonceHash, Hash(clientNonce));

    private static byte[] Hash(string text) => SHA256.HashData(Encoding.UTF8.GetBytes(text));

    private string Derive(string purpose) => Base64Url.EncodeToString(HMACSHA256.HashData(Seed, Encoding.ASCII.GetBytes(purpose)));
}
