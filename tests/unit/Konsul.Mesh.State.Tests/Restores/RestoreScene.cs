using System.Security.Cryptography;
using Konsul.Mesh.State.Authority;
using Konsul.Mesh.State.Cluster;
using Konsul.Mesh.State.Restores;

namespace Konsul.Mesh.State.Tests.Restores;

internal static class RestoreScene
{
    public static StoreFixture NewMesh(byte id = 1)
    {
        var mesh = new StoreFixture();
        mesh.Do(new InitializeCa { ClusterId = new Guid([id, .. new byte[15]]), Roots = [StoreFixture.Root("r")] });
        return mesh;
    }

    public static byte[] Save(this StoreFixture mesh)
    {
        using var stream = new MemoryStream();
        StateStore.WriteSnapshot(mesh.View, stream);
        return stream.ToArray();
    }

    /// <summary>Also checks that a server which loads the result from a snapshot has the same state.</summary>
    public static void Restore(this StoreFixture mesh, byte[] snapshot, Action? whileStaged = null)
    {
        mesh.Do(new StagePiece { Upload = "u", Number = 0, Bytes = snapshot });
        whileStaged?.Invoke();
        mesh.Do(new MergeStaged { Upload = "u", Pieces = 1, Sha256 = Convert.ToHexStringLower(SHA256.HashData(snapshot)) });

        var loaded = StateStore.ReadSnapshot(new MemoryStream(mesh.Save()));
        Assert.Equal(StateDigest.Of(loaded), StateDigest.Of(mesh.View));
        Assert.Equal(loaded.Kv.Tables.Held.ToList(), mesh.View.Kv.Tables.Held.ToList());
        Assert.Equal(loaded.Acl.Tables.Secrets.ToList(), mesh.View.Acl.Tables.Secrets.ToList());
        Assert.Equal(loaded.Sessions.Tables.ByCheck.ToList(), mesh.View.Sessions.Tables.ByCheck.ToList());
    }
}
