using System.Buffers.Text;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using System.Text;

namespace Konsul.Mesh.Jwt.Tests;

public sealed class JwtValidatorTests
{
    private const string Claims = """{"iss":"idp","aud":"shop","exp":1000,"sub":"alice"}""";
    private static readonly DateTimeOffset Now = DateTimeOffset.UnixEpoch.AddSeconds(900);
    private static readonly JwtRequirements Shop = new() { Issuer = "idp", Audiences = ["shop"] };
    private static readonly ECDsa P256 = ECDsa.Create(ECCurve.NamedCurves.nistP256);
    private static readonly RSA Rsa = RSA.Create(2048);
    private static readonly JwtKeySet Keys = JwtKeySet.Parse(Jwks(Jwk(P256, "a")));

    [Theory]
    [InlineData("RS256")]
    [InlineData("RS512")]
    [InlineData("PS256")]
    [InlineData("PS512")]
    [InlineData("ES256")]
    [InlineData("ES384")]
    [InlineData("ES512")]
    public void Validate_KeyAsJwkOrPem_AcceptsTheTokenRepeatedly(string algorithm)
    {
        AsymmetricAlgorithm key = algorithm switch
        {
            "ES256" => P256,
            "ES384" => ECDsa.Create(ECCurve.NamedCurves.nistP384),
            "ES512" => ECDsa.Create(ECCurve.NamedCurves.nistP521),
            _ => Rsa,
        };
        var request = key is ECDsa ec
            ? new CertificateRequest("CN=idp", ec, HashAlgorithmName.SHA256)
            : new CertificateRequest("CN=idp", Rsa, HashAlgorithmName.SHA256, RSASignaturePadding.Pkcs1);
        JwtKeySet[] sets =
        [
            JwtKeySet.Parse(Jwks(Jwk(key, "a"))),
            JwtKeySet.Parse("", key.ExportSubjectPublicKeyInfoPem()),
            JwtKeySet.Parse("", request.CreateSelfSigned(Now, Now.AddDays(1)).ExportCertificatePem()),
        ];

        var results = sets.Concat(sets).Select(keys => JwtValidator.Validate(Sign(key, algorithm, Claims), keys, Shop, Now));

        Assert.All(results, result => Assert.Equal(("", "alice"), (result.Error, result.Token?.Find("sub")?.GetString())));
    }

    [Theory]
    [InlineData("""{"kty":"EC","crv":"secp256k1","kid":"k1","x":"AA","y":"AA"}""", "key \"k1\" (secp256k1)")]
    [InlineData("""{"kty":"OKP","crv":"Ed25519","kid":"ed","x":"AA"}""", "key \"ed\" (Ed25519)")]
    [InlineData("""{"kty":"oct","kid":"hmac","k":"c2VjcmV0"}""", "key \"hmac\" (oct)")]
    [InlineData("""{"kty":"EC","crv":"P-256","kid":"short","x":"AA","y":"AA"}""", "key \"short\" (P-256)")]
    [InlineData("""{"kty":"RSA","kid":"empty"}""", "key \"empty\" (RSA)")]
    [InlineData("""{"kty":"RSA","kid":7}""", "key 1 (malformed)")]
    [InlineData("null", "key 1 (malformed)")]
    public void Parse_UnusableKey_IsSkippedAndTheOthersWork(string unusable, string reported)
    {
        var keys = JwtKeySet.Parse(Jwks(unusable, Jwk(P256, "a")));

        Assert.Equal([reported], keys.Skipped);
        Assert.NotNull(JwtValidator.Validate(Sign(P256, "ES256", Claims), keys, Shop, Now).Token);
        Assert.Contains(reported, Assert.Throws<FormatException>(() => JwtKeySet.Parse(Jwks(unusable))).Message, StringComparison.Ordinal);
    }

    [Fact]
    public void Parse_EncryptionKey_DoesNotVerifySignatures()
    {
        var keys = JwtKeySet.Parse(Jwks(Jwk(P256, "a").Replace("{", "{\"use\":\"enc\",", StringComparison.Ordinal), Jwk(Rsa, "b")));

        Assert.Null(JwtValidator.Validate(Sign(P256, "ES256", Claims), keys, Shop, Now).Token);
    }

    [Fact]
    public void Parse_ByteOrderMarkAndCrLf_AreAccepted()
    {
        var keys = JwtKeySet.Parse($"\uFEFF{Jwks(Jwk(P256, "a"))}\r\n");

        Assert.NotNull(JwtValidator.Validate(Sign(P256, "ES256", Claims), keys, Shop, Now).Token);
    }

    [Theory]
    [InlineData("""{"iss":"idp","aud":["x","shop"],"exp":1000.5,"nbf":900,"sub":42}""", "")]
    [InlineData("""{"iss":"idp","aud":"shop","exp":900}""", "the JWT has expired or has no expiration time")]
    [InlineData("""{"iss":"idp","aud":"shop"}""", "the JWT has expired or has no expiration time")]
    [InlineData("""{"iss":"idp","aud":"shop","exp":1000,"nbf":901}""", "the JWT is not valid yet")]
    [InlineData("""{"iss":"idp","aud":"shop/","exp":1000}""", "the JWT is for another audience")]
    [InlineData("""{"iss":"IDP","aud":"shop","exp":1000}""", "the JWT has the wrong issuer")]
    [InlineData("""{"aud":"shop","exp":1000}""", "the JWT has the wrong issuer")]
    [InlineData("""{"iss":"idp","aud":"shop","exp":{}}""", "the token is not a signed JWT")]
    public void Validate_Claims_AreCheckedExactly(string claims, string error) =>
        Assert.Equal(error, JwtValidator.Validate(Sign(P256, "ES256", claims), Keys, Shop, Now).Error);

    [Fact]
    public void Validate_NoIssuerOrAudienceRequired_AcceptsATokenWithout() =>
        Assert.Equal("", JwtValidator.Validate(Sign(P256, "ES256", """{"exp":1000}"""), Keys, new JwtRequirements(), Now).Error);

    [Theory]
    [InlineData("ES256", "\"kid\":\"b\"", true)]
    [InlineData("ES384", "\"kid\":\"a\"", false)]
    [InlineData("ES256", "\"crit\":[\"x\"],\"x\":1", false)]
    [InlineData("ES256", "\"crit\":[]", false)]
    public void Validate_UnacceptableHeader_IsRejected(string algorithm, string header, bool unknownKeyId)
    {
        var result = JwtValidator.Validate(Sign(P256, algorithm, Claims, header), Keys, Shop, Now);

        Assert.Equal((null, unknownKeyId), (result.Token, result.HasUnknownKeyId));
    }

    [Fact]
    public void Validate_MutatedTokens_NeverThrowAndNeverPass()
    {
        var random = new Random(21);
        string[] values = ["null", "7", "1e400", "-1e30", "true", "{}", "[]", "[1,{}]", "\"\"", "\"x\"", "\"\\ud800\""];
        var signature = Sign(P256, "ES256", Claims).Split('.')[2];
        string Member(string name) => random.Next(3) == 0 ? $",\"{name}\":{random.GetItems(values, 1)[0]}" : "";
        string Json(string first, params string[] names) => Encode($"{{{first}{string.Concat(names.Select(Member))}}}");

        for (var i = 0; i < 500; i++)
        {
            var header = Json("\"alg\":\"ES256\"", "alg", "kid", "typ", "x5t", "zip", "cty");
            var text = $"{header}.{Json("\"a\":1", "iss", "aud", "exp", "nbf", "iat", "sub", "jti")}.{signature}";
            text = i % 3 == 0 ? text.Remove(random.Next(text.Length), 1) : text;

            _ = JwtValidator.ReadIssuer(text);
            Assert.Null(JwtValidator.Validate(text, Keys, Shop, Now).Token);
        }
    }

    private static string Jwks(params string[] keys) => $$"""{"keys":[{{string.Join(',', keys)}}]}""";

    private static string Jwk(AsymmetricAlgorithm key, string id)
    {
        if (key is RSA rsa)
            return $$"""{"kty":"RSA","kid":"{{id}}","n":"{{Base64Url.EncodeToString(rsa.ExportParameters(false).Modulus)}}","e":"AQAB"}""";
        var point = ((ECDsa)key).ExportParameters(false).Q;
        var (x, y) = (Base64Url.EncodeToString(point.X), Base64Url.EncodeToString(point.Y));
        return $$"""{"kty":"EC","kid":"{{id}}","crv":"P-{{key.KeySize}}","x":"{{x}}","y":"{{y}}"}""";
    }

    private static string Sign(AsymmetricAlgorithm key, string algorithm, string claims, string header = "\"kid\":\"a\"")
    {
        var text = $"{Encode($$"""{"alg":"{{algorithm}}",{{header}}}""")}.{Encode(claims)}";
        var (bytes, hash) = (Encoding.ASCII.GetBytes(text), new HashAlgorithmName($"SHA{algorithm[2..]}"));
        var signature = key is RSA rsa
            ? rsa.SignData(bytes, hash, algorithm[0] == 'P' ? RSASignaturePadding.Pss : RSASignaturePadding.Pkcs1)
            : ((ECDsa)key).SignData(bytes, hash);
        return $"{text}.{Base64Url.EncodeToString(signature)}";
    }

    private static string Encode(string json) => Base64Url.EncodeToString(Encoding.UTF8.GetBytes(json));
}
