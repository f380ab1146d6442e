using System.Security.Cryptography;
using Konsul.Mesh.State.Snapshots;

namespace Konsul.Mesh.State.Tests;

/// <summary>SHA-256 over a state's snapshot records: a check of equality that is independent of <see cref="StateDigest"/>.</summary>
internal static class StateHash
{
    public static string Compute(StateView view)
    {
        using var hash = SHA256.Create();
        using (var stream = new CryptoStream(Stream.Null, hash, CryptoStreamMode.Write))
        {
            SnapshotWriter.WriteRecords(view, stream);
        }

        return Convert.ToHexStringLower(hash.Hash!);
    }
}
