using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using System.Text.Json;
using Microsoft.IdentityModel.Tokens;

namespace Konsul.Mesh.Jwt;

/// <summary>The public keys that may have signed a JWT. Immutable and thread-safe.</summary>
public sealed class JwtKeySet
{
    /// <summary>A token without a key ID is tried against every key.</summary>
    private const int MaxKeys = 100;

    private readonly List<(string Id, SecurityKey Key)> _keys = [];
    private readonly List<string> _skipped = [];

    private JwtKeySet()
    {
    }

    /// <summary>The signing keys of the JWKS that were unsupported or malformed, described for a log.</summary>
    public IReadOnlyList<string> Skipped => _skipped;

    /// <param name="jwks">A JSON Web Key Set (RFC 7517), or empty.</param>
    /// <param name="pems">Public keys or certificates.</param>
    /// <exception cref="FormatException">The input is malformed or holds no usable key.</exception>
    public static JwtKeySet Parse(string jwks, params IEnumerable<string> pems)
    {
        ArgumentNullException.ThrowIfNull(jwks);
        var set = new JwtKeySet();
        set._keys.AddRange(pems.Select(pem => ("", FromPem(pem))));
        if (jwks.Length > 0)
            set.AddJwks(jwks);
        if (set._keys.Count > 0)
            return set;
        var skipped = set._skipped.Count == 0 ? "" : $"; skipped: {string.Join(", ", set._skipped.Take(3))}";
        throw new FormatException($"the JWKS has no RSA, P-256, P-384 or P-521 signing key{skipped}");
    }

    internal bool Contains(string keyId) => _keys.Exists(k => k.Id == keyId);

    /// <summary>The keys to try. A key without an ID matches every token, and the key's type decides which algorithms it accepts.</summary>
    internal SecurityKey[] Match(string algorithm, string keyId) =>
        [.. _keys.Where(k => (keyId.Length == 0 || k.Id.Length == 0 || k.Id == keyId) && Accepts(k.Key, algorithm)).Select(k => k.Key)];

    private static bool Accepts(SecurityKey key, string algorithm) => key is ECDsaSecurityKey
        ? (key.KeySize, algorithm) is (256, "ES256") or (384, "ES384") or (521, "ES512")
        : algorithm is "RS256" or "RS384" or "RS512" or "PS256" or "PS384" or "PS512";

    private void AddJwks(string jwks)
    {
        JsonElement root;
        try
        {
            root = JsonElement.Parse(jwks.TrimStart('\uFEFF'));
        }
        catch (JsonException e)
        {
            throw new FormatException($"the JWKS is not valid JSON: {e.Message}", e);
        }

        if (root.ValueKind != JsonValueKind.Object || !root.TryGetProperty("keys", out var keys) || keys.ValueKind != JsonValueKind.Array)
            throw new FormatException("the JWKS has no \"keys\" array");

        // One at a time: the library rejects a whole set for one malformed member, where RFC 7517 section 5 says to ignore it.
        foreach (var (index, member) in keys.EnumerateArray().Index())
        {
            try
            {
                AddJwk(new JsonWebKey(member.GetRawText()));
            }
            catch (Exception e) when (e is ArgumentException or FormatException or CryptographicException)
            {
                _skipped.Add($"key {index + 1} (malformed)");
            }

            if (_keys.Count > MaxKeys)
                throw new FormatException($"the JWKS has more than {MaxKeys} keys");
        }
    }

    private void AddJwk(JsonWebKey jwk)
    {
        if (jwk.Use is not (null or JsonWebKeyUseNames.Sig))
            return;
        jwk.X5c.Clear();
        var key = new JsonWebKeySet { Keys = { jwk } }.GetSigningKeys().SingleOrDefault() switch
        {
            // Imported once here; the library would import the parameters for every token.
            RsaSecurityKey rsa => new RsaSecurityKey(RSA.Create(rsa.Parameters)),
            var other => other,
        };
        if (key is RsaSecurityKey or ECDsaSecurityKey)
            _keys.Add((jwk.Kid ?? "", key));
        else
            _skipped.Add($"key \"{jwk.Kid}\" ({jwk.Crv ?? jwk.Kty})");
    }

    private static SecurityKey FromPem(string pem)
    {
        pem = pem.TrimStart('\uFEFF');
        try
        {
            if (!pem.Contains("BEGIN CERTIFICATE", StringComparison.Ordinal))
                return FromKeyPem(pem);
            using var certificate = X509Certificate2.CreateFromPem(pem);
            return certificate.GetRSAPublicKey() is { } rsa
                ? new RsaSecurityKey(rsa)
                : new ECDsaSecurityKey(certificate.GetECDsaPublicKey() ?? throw new CryptographicException("Unsupported key type."));
        }
        catch (Exception e) when (e is CryptographicException or ArgumentException)
        {
            throw new FormatException($"not an RSA or EC public key or certificate in PEM format: {e.Message}", e);
        }
    }

    private static SecurityKey FromKeyPem(string pem)
    {
        var rsa = RSA.Create();
        try
        {
            rsa.ImportFromPem(pem);
            return new RsaSecurityKey(rsa);
        }
        catch (Exception e) when (e is CryptographicException or ArgumentException)
        {
            rsa.Dispose();
            var ec = ECDsa.Create();
            ec.ImportFromPem(pem);
            return new ECDsaSecurityKey(ec);
        }
    }
}
