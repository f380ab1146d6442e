using System.Collections.Concurrent;
using System.Security.Cryptography;
using Konsul.Mesh.Model.Authorization;

namespace Konsul.Mesh.Proxy.Core.Identity;

/// <summary>
/// One version of an htpasswd file, and the password that each of its users last proved. A browser sends the password with every request,
/// and only the first has to be hashed. Thread-safe.
/// </summary>
internal sealed class UserList(PasswordFile file)
{
    private readonly byte[] _key = RandomNumberGenerator.GetBytes(32);
    private readonly ConcurrentDictionary<string, byte[]> _proven = new(StringComparer.Ordinal);

    public PasswordFile File => file;

    /// <summary>Stands for a user name and password in memory, and differs for each version of the file.</summary>
    public byte[] FingerprintOf(byte[] credentials) => HMACSHA256.HashData(_key, credentials);

    public bool HasProven(string user, byte[] fingerprint) =>
        _proven.TryGetValue(user, out var known) && CryptographicOperations.FixedTimeEquals(known, fingerprint);

    public void Remember(string user, byte[] fingerprint) => _proven[user] = fingerprint;
}
