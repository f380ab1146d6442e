using System.Security.Cryptography;
using System.Text;

namespace Konsul.Mesh.Passwords;

/// <summary>The steps that MD5-crypt and SHA-crypt share.</summary>
internal static class CryptSteps
{
    private const string Alphabet = "./0123456789ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz";

    public static byte[] Repeat(byte[] block, int length) => [.. Enumerable.Range(0, length).Select(i => block[i % block.Length])];

    /// <summary>Hashes the digest again and again. The number of the round decides what goes with it, and in which order.</summary>
    public static byte[] Stretch(IncrementalHash hash, byte[] digest, byte[] password, byte[] salt, int rounds)
    {
        for (var round = 0; round < rounds; round++)
        {
            var isOdd = round % 2 == 1;
            hash.AppendData(isOdd ? password : digest);
            if (round % 3 != 0)
                hash.AppendData(salt);
            if (round % 7 != 0)
                hash.AppendData(password);
            hash.AppendData(isOdd ? digest : password);
            hash.GetHashAndReset(digest);
        }

        return digest;
    }

    /// <summary>Writes each group of three bytes as a number in base 64, with the lowest digit first.</summary>
    /// <param name="order">The positions of the digest's bytes, in the order that the scheme prescribes.</param>
    public static string Encode(byte[] digest, byte[] order)
    {
        var text = new StringBuilder();
        foreach (var group in order.Chunk(3))
        {
            var number = group.Aggregate(0, (high, position) => (high << 8) | digest[position]);
            for (var digit = 0; digit <= group.Length; digit++)
                text.Append(Alphabet[(number >> (6 * digit)) & 63]);
        }

        return text.ToString();
    }
}
