using System.Text;
using Org.BouncyCastle.Asn1;
using Org.BouncyCastle.Asn1.Pkcs;
using Org.BouncyCastle.Crypto;
using Org.BouncyCastle.Crypto.Parameters;
using Org.BouncyCastle.OpenSsl;
using Org.BouncyCastle.Pkcs;

namespace Konsul.Mesh.Ca.Import;

/// <summary>Reads a private key in PKCS#8, PKCS#1 or SEC 1 form, encrypted or not. Errors never quote the key or the password.</summary>
internal static class PrivateKeyReader
{
    /// <summary>Limits the CPU time of one request; OpenSSL's default is 2048.</summary>
    private const int MaxKdfIterations = 2_000_000;

    private const string EncryptedPkcs8 = "ENCRYPTED PRIVATE KEY";

    /// <summary>The only key among the blocks, as unencrypted PKCS#8. The caller zeroes it after use.</summary>
    /// <exception cref="FormatException">There is no usable key.</exception>
    public static byte[] ReadPkcs8(IEnumerable<PemBlock> blocks, string password, ImportNames names)
    {
        var block = blocks.Where(b => b.Label.EndsWith("PRIVATE KEY", StringComparison.Ordinal)).ToList() switch
        {
            [] => throw new FormatException($"{names.Key} is not a private key in PEM format."),
            [var one] => one,
            var all => throw new FormatException($"{names.Key} contains {all.Count} private keys; expected one."),
        };
        var encrypted = block.Label == EncryptedPkcs8 || block.Headers.Any(h => h.StartsWith("DEK-Info:", StringComparison.Ordinal));
        if (encrypted && password.Length == 0)
        {
            throw new FormatException($"{names.Key} is encrypted, but no password was given ({names.Password}).");
        }

        if (block.Label == EncryptedPkcs8)
        {
            CheckKeyDerivation(block.Content, names);
        }

        return Parse(block, password) switch
        {
            null when encrypted => throw new FormatException($"Cannot decrypt {names.Key}: wrong password, or an unsupported cipher."),
            null => throw new FormatException($"{names.Key} is not a valid PKCS#8, PKCS#1 or SEC 1 key (its PEM label is {block.Label})."),
            var key and (RsaPrivateCrtKeyParameters or ECPrivateKeyParameters) =>
                PrivateKeyInfoFactory.CreatePrivateKeyInfo(key).GetEncoded(),
            _ => throw new FormatException($"{names.Key} has an unsupported algorithm; use {KeySpec.Supported}."),
        };
    }

    private static AsymmetricKeyParameter? Parse(PemBlock block, string password)
    {
        // OpenSSL derives PBES2 and traditional keys from the password's UTF-8 bytes, where BouncyCastle takes one byte per character.
        // The PKCS#12 schemes use the characters themselves.
        foreach (var candidate in new[] { Encoding.Latin1.GetString(Encoding.UTF8.GetBytes(password)), password }.Distinct())
        {
            try
            {
                using var reader = new PemReader(new StringReader(block.ToPem()), new Password(candidate));
                var parsed = reader.ReadObject();
                return (parsed as AsymmetricCipherKeyPair)?.Private ?? parsed as AsymmetricKeyParameter;
            }
            catch (Exception e) when (e is not OutOfMemoryException)
            {
                // BouncyCastle reports bad input with many unrelated exception types.
            }
        }

        return null;
    }

    private static void CheckKeyDerivation(byte[] encryptedKey, ImportNames names)
    {
        Asn1Encodable parameters;
        try
        {
            var scheme = EncryptedPrivateKeyInfo.GetInstance(encryptedKey).EncryptionAlgorithm;
            var kdf = PkcsObjectIdentifiers.IdPbeS2.Equals(scheme.Algorithm)
                ? PbeS2Parameters.GetInstance(scheme.Parameters).KeyDerivationFunc
                : null;
            parameters = kdf is null ? scheme.Parameters
                : PkcsObjectIdentifiers.IdPbkdf2.Equals(kdf.Algorithm) ? kdf.Parameters
                : throw new FormatException($"{names.Key} uses an unsupported key derivation function; re-encrypt it with PBKDF2.");
        }
        catch (Exception e) when (e is not (FormatException or OutOfMemoryException))
        {
            throw new FormatException($"{names.Key} is not a valid encrypted PKCS#8 key.");
        }

        // The parameters of PBKDF2, PBES1 and PKCS#12 all begin with the salt and the iteration count.
        if (parameters is Asn1Sequence and [_, DerInteger count, ..] && (!count.TryGetIntValueExact(out var n) || n > MaxKdfIterations))
        {
            throw new FormatException($"{names.Key} is encrypted with more than {MaxKdfIterations} iterations; re-encrypt it with fewer.");
        }
    }

    private sealed class Password(string text) : IPasswordFinder
    {
        public char[] GetPassword() => text.ToCharArray();
    }
}
