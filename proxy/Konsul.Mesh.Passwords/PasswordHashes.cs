using System.Diagnostics.CodeAnalysis;
using System.Security.Cryptography;
using System.Text;

namespace Konsul.Mesh.Passwords;

public static class PasswordHashes
{
    private const string Sha1Prefix = "{SHA}";

    /// <summary>Takes as long as the hash's parameters say, so the caller must bound them.</summary>
    /// <param name="password">As the client sent it.</param>
    /// <param name="hash">Well formed, in one of the formats that htpasswd writes with -B, -m, -2, -5 or -s.</param>
    [SuppressMessage("Security", "CA5350", Justification = "The file's author has chosen the algorithm.")]
    public static bool Verify(byte[] password, string hash)
    {
        var computed = hash.Split('$') switch
        {
            ["", "2a" or "2b" or "2y", _, _] => BCrypt.Net.BCrypt.HashPassword(Encoding.UTF8.GetString(password), hash),
            ["", "apr1" or "1", var salt, _] fields => Md5Crypt.Hash(password, $"${fields[1]}$", salt),
            ["", "5" or "6", ..] => ShaCrypt.Hash(password, hash[..hash.LastIndexOf('$')]),
            _ => Sha1Prefix + Convert.ToBase64String(SHA1.HashData(password)),
        };
        return CryptographicOperations.FixedTimeEquals(Encoding.ASCII.GetBytes(computed), Encoding.ASCII.GetBytes(hash));
    }
}
