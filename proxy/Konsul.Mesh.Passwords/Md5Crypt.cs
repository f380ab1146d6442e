using System.Security.Cryptography;
using System.Text;

namespace Konsul.Mesh.Passwords;

/// <summary>MD5-crypt. Apache's APR1, the default of htpasswd, differs only in its prefix.</summary>
internal static class Md5Crypt
{
    private const int Rounds = 1000;

    private static readonly byte[] Order = [0, 6, 12, 1, 7, 13, 2, 8, 14, 3, 9, 15, 4, 10, 5, 11];

    /// <param name="prefix">"$1$" or "$apr1$".</param>
    public static string Hash(byte[] password, string prefix, string saltText)
    {
        var salt = Encoding.ASCII.GetBytes(saltText);
        using var md5 = IncrementalHash.CreateHash(HashAlgorithmName.MD5);
        md5.AppendData([.. password, .. salt, .. password]);
        var alternate = md5.GetHashAndReset();

        md5.AppendData([.. password, .. Encoding.ASCII.GetBytes(prefix), .. salt, .. CryptSteps.Repeat(alternate, password.Length)]);
        for (var bits = password.Length; bits > 0; bits >>= 1)
            md5.AppendData([(bits & 1) == 1 ? (byte)0 : password[0]]);

        var digest = CryptSteps.Stretch(md5, md5.GetHashAndReset(), password, salt, Rounds);
        return $"{prefix}{saltText}${CryptSteps.Encode(digest, Order)}";
    }
}
