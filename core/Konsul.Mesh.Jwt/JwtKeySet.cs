using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using System.Text;
using Microsoft.IdentityModel.Tokens;

namespace Konsul.Mesh.Jwt;

/// <summary>The public keys that may have signed a JWT. Immutable and thread-safe.</summary>
public sealed class JwtKeySet
{
    /// <summary>A token without a key ID is tried against every key.</summary>
    private const int MaxKeys = 100;

    /// <summary>A key with a chain of certificates takes a few KiB. The library's model of a larger one could take many MiB.</summary>
    private const int MaxMemberBytes = 64 * 1024;
    private const int MaxSkippedListed = 20;
    private const int MaxListedLength = 200;

    /// <summary>About what an imported key takes, most of it in the crypto library.</summary>
    private const int KeyBytes = 4 * 1024;

    private static int _generations;

    private readonly List<(string Id, SecurityKey Key)> _keys = [];
    private readonly List<string> _skipped = [];

    private JwtKeySet()
    {
    }

    /// <summary>The first signing keys of the JWKS that were unsupported or malformed, described for a log.</summary>
    public IReadOnlyList<string> Skipped => _skipped;

    /// <summary>Differs from that of every other key set in the process.</summary>
    public int Generation { get; } = Interlocked.Increment(ref _generations);

    /// <summary>An estimate of the memory that it holds.</summary>
    public long Bytes => _keys.Sum(k => (long)KeyBytes + (k.Key.KeySize / 2) + (sizeof(char) * k.Id.Length));

    /// <param name="jwks">A JSON Web Key Set (RFC 7517), or empty.</param>
    /// <param name="pems">Public keys or certificates.</param>
    /// <exception cref="FormatException">The input is malformed or holds no usable key.</exception>
    public static JwtKeySet Parse(string jwks, params IEnumerable<string> pems)
    {
        ArgumentNullException.ThrowIfNull(jwks);
        return Parse(Encoding.UTF8.GetBytes(jwks), pems);
    }

    /// <inheritdoc cref="Parse(string, IEnumerable{string})"/>
    public static JwtKeySet Parse(ReadOnlySpan<byte> jwks, params IEnumerable<string> pems)
    {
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

    private void AddJwks(ReadOnlySpan<byte> jwks)
    {
        while (jwks.StartsWith(Encoding.UTF8.Preamble))
            jwks = jwks[Encoding.UTF8.Preamble.Length..];

        // One at a time: the library rejects a whole set for one malformed member, where RFC 7517 section 5 says to ignore it.
        var members = new JwksMembers(jwks);
        for (var number = 1; members.TryRead(out var member); number++)
        {
            if (member.Length > MaxMemberBytes)
                Skip($"key {number} (over {MaxMemberBytes / 1024} KiB)");
            else if (!member.StartsWith("{"u8) || !TryAddJwk(member))
                Skip($"key {number} (malformed)");

            if (_keys.Count > MaxKeys)
                throw new FormatException($"the JWKS has more than {MaxKeys} keys");
        }
    }

    private bool TryAddJwk(ReadOnlySpan<byte> member)
    {
        try
        {
            AddJwk(new JsonWebKey(Encoding.UTF8.GetString(member)));
            return true;
        }
        catch (Exception e) when (e is ArgumentException or FormatException or CryptographicException)
        {
            return false;
        }
    }

    private void Skip(string description)
    {
        if (_skipped.Count < MaxSkippedListed)
            _skipped.Add(description[..Math.Min(description.Length, MaxListedLength)]);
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
            Skip($"key \"{jwk.Kid}\" ({jwk.Crv ?? jwk.Kty})");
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
