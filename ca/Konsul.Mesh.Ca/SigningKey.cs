using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Org.BouncyCastle.Asn1;
using Org.BouncyCastle.Asn1.Pkcs;
using Org.BouncyCastle.Asn1.X509;
using Org.BouncyCastle.Asn1.X9;
using Org.BouncyCastle.Crypto;

namespace Konsul.Mesh.Ca;

/// <summary>
/// A CA private key held by the platform's crypto library, adapted to BouncyCastle's certificate generator. The platform signs several
/// times faster than BouncyCastle's managed code and keeps the key off the managed heap. Thread-safe.
/// </summary>
internal sealed class SigningKey : ISignatureFactory, IDisposable
{
    private const string RsaKeyOid = "1.2.840.113549.1.1.1";
    private readonly Lock _lock = new();
    private readonly AsymmetricAlgorithm _key;
    private readonly HashAlgorithmName _hash;

    private SigningKey(AsymmetricAlgorithm key)
    {
        _key = key;
        (_hash, AlgorithmDetails) = key switch
        {
            RSA => (HashAlgorithmName.SHA256, new AlgorithmIdentifier(PkcsObjectIdentifiers.Sha256WithRsaEncryption, DerNull.Instance)),
            { KeySize: > 256 } => (HashAlgorithmName.SHA384, new AlgorithmIdentifier(X9ObjectIdentifiers.ECDsaWithSha384)),
            _ => (HashAlgorithmName.SHA256, new AlgorithmIdentifier(X9ObjectIdentifiers.ECDsaWithSha256)),
        };
        PublicKey = SubjectPublicKeyInfo.GetInstance(key.ExportSubjectPublicKeyInfo());
    }

    public object AlgorithmDetails { get; }

    public SubjectPublicKeyInfo PublicKey { get; }

    public static SigningKey Generate(KeySpec spec) => new(GenerateKey(spec));

    public static AsymmetricAlgorithm GenerateKey(KeySpec spec) => spec switch
    {
        { IsSupported: false } => throw new ArgumentException($"Unsupported key {spec}; use {KeySpec.Supported}.", nameof(spec)),
        { Type: KeySpec.Rsa } => RSA.Create(spec.Bits),
        { Bits: 384 } => ECDsa.Create(ECCurve.NamedCurves.nistP384),
        _ => ECDsa.Create(ECCurve.NamedCurves.nistP256),
    };

    /// <exception cref="CryptographicException">Not a PKCS#8 key of the certificate's algorithm, or not the certificate's key.</exception>
    public static SigningKey Load(ReadOnlySpan<byte> pkcs8, X509Certificate2 certificate)
    {
        AsymmetricAlgorithm key = certificate.PublicKey.Oid.Value == RsaKeyOid ? RSA.Create() : ECDsa.Create();
        try
        {
            key.ImportPkcs8PrivateKey(pkcs8, out _);
            return key.ExportSubjectPublicKeyInfo().AsSpan().SequenceEqual(certificate.PublicKey.ExportSubjectPublicKeyInfo())
                ? new SigningKey(key)
                : throw new CryptographicException("The private key does not match the certificate.");
        }
        catch
        {
            key.Dispose();
            throw;
        }
    }

    /// <summary>The caller zeroes the result after use.</summary>
    public byte[] ExportPkcs8() => _key.ExportPkcs8PrivateKey();

    public IStreamCalculator<IBlockResult> CreateCalculator() => new Calculator(this);

    public void Dispose() => _key.Dispose();

    private byte[] Sign(ReadOnlySpan<byte> data)
    {
        lock (_lock)
        {
            return _key is RSA rsa
                ? rsa.SignData(data, _hash, RSASignaturePadding.Pkcs1)
                : ((ECDsa)_key).SignData(data, _hash, DSASignatureFormat.Rfc3279DerSequence);
        }
    }

    private sealed class Calculator(SigningKey key) : MemoryStream, IStreamCalculator<IBlockResult>
    {
        public Stream Stream => this;

        public IBlockResult GetResult() => new SimpleBlockResult(key.Sign(ToArray()));
    }
}
