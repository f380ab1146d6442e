using System.Globalization;
using System.Security.Cryptography;
using System.Text;

namespace Konsul.Mesh.Passwords;

/// <summary>SHA-crypt, as specified in "Unix crypt using SHA-256 and SHA-512" by Ulrich Drepper.</summary>
internal static class ShaCrypt
{
    private const int DefaultRounds = 5000;
    private const string RoundsPrefix = "rounds=";

    private static readonly byte[] Sha256Order =
        [0, 10, 20, 21, 1, 11, 12, 22, 2, 3, 13, 23, 24, 4, 14, 15, 25, 5, 6, 16, 26, 27, 7, 17, 18, 28, 8, 9, 19, 29, 31, 30];

    private static readonly byte[] Sha512Order =
    [
        0, 21, 42, 22, 43, 1, 44, 2, 23, 3, 24, 45, 25, 46, 4, 47, 5, 26, 6, 27, 48, 28, 49, 7, 50, 8, 29, 9, 30, 51, 31, 52, 10,
        53, 11, 32, 12, 33, 54, 34, 55, 13, 56, 14, 35, 15, 36, 57, 37, 58, 16, 59, 17, 38, 18, 39, 60, 40, 61, 19, 62, 20, 41, 63,
    ];

    /// <param name="setting">"$5$SALT" or "$5$rounds=N$SALT", and the same with 6 for SHA-512.</param>
    public static string Hash(byte[] password, string setting)
    {
        var fields = setting.Split('$');
        var (algorithm, order) = fields[1] == "5" ? (HashAlgorithmName.SHA256, Sha256Order) : (HashAlgorithmName.SHA512, Sha512Order);
        var rounds = fields.Length == 4 ? int.Parse(fields[2].AsSpan(RoundsPrefix.Length), CultureInfo.InvariantCulture) : DefaultRounds;
        var salt = Encoding.ASCII.GetBytes(fields[^1]);
        using var sha = IncrementalHash.CreateHash(algorithm);
        sha.AppendData([.. password, .. salt, .. password]);
        var alternate = sha.GetHashAndReset();

        sha.AppendData([.. password, .. salt, .. CryptSteps.Repeat(alternate, password.Length)]);
        for (var bits = password.Length; bits > 0; bits >>= 1)
            sha.AppendData((bits & 1) == 1 ? alternate : password);
        var first = sha.GetHashAndReset();

        var passwordSequence = Derive(sha, password, copies: password.Length);
        var saltSequence = Derive(sha, salt, copies: 16 + first[0]);
        var digest = CryptSteps.Stretch(sha, first, passwordSequence, saltSequence, rounds);
        return $"{setting}${CryptSteps.Encode(digest, order)}";
    }

    /// <summary>Bytes that stand in for the input during the rounds, and have its length.</summary>
    private static byte[] Derive(IncrementalHash sha, byte[] input, int copies)
    {
        for (var i = 0; i < copies; i++)
            sha.AppendData(input);
        return CryptSteps.Repeat(sha.GetHashAndReset(), input.Length);
    }
}
