using System.Security.Cryptography;

namespace Konsul.Mesh.Server.Features.Database;

/// <summary>Generates the names of database users, each of which shows its role.</summary>
internal static class Usernames
{
    public const int MaxMySqlLength = 32;

    private const string Alphabet = "abcdefghijklmnopqrstuvwxyz0123456789";

    public static string ForPostgres(string role) => Compose(role.Take(32), randomLength: 16);

    /// <summary>Fits <see cref="MaxMySqlLength"/>, and has no underscore, which is a wildcard where GRANT names a database.</summary>
    public static string ForMySql(string role) => Compose(role.Where(char.IsAsciiLetterOrDigit).Take(10), randomLength: 14);

    private static string Compose(IEnumerable<char> role, int randomLength) =>
        $"konsul-{string.Concat(role)}-{RandomNumberGenerator.GetString(Alphabet, randomLength)}";
}
