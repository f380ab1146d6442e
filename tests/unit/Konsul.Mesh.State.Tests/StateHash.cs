using System.Security.Cryptography;
using Konsul.Mesh.State.Snapshots;

namespace Konsul.Mesh.State.Tests;

/// <summary>SHA-256 over a state's snapshot records: a check of equality that is independent of <see cref="StateDigest"/>.</summary>
internal static class StateHash
{
    public static string Compute(StateView view)
    {
        using var stream = new MemoryStream();
        StateStore.WriteSnapshot(view, stream);
        stream.Position = SnapshotFormat.HeaderSize;
        return Convert.ToHexStringLower(SHA256.HashData(stream));
    }
}
