using Konsul.Mesh.TestKit;
using Konsul.Mesh.TestKit.Processes;

namespace Konsul.Mesh.Releases.Recordings;

/// <summary>The data directory of a follower that lost acknowledged writes, and was killed before it had got them again.</summary>
public static class RecordedCatchUp
{
    private const int LostWrites = 40;

    /// <returns>The path of the file <c>catch-up-TERM-INDEX</c> below the data directory, or null.</returns>
    public static string? FindFile(string data) => Directory.GetFiles(data, "catch-up-*", SearchOption.AllDirectories).SingleOrDefault();

    internal static async Task<RecordingManifest> WriteAsync(TemporaryFolder output)
    {
        await using var cluster = await PreviousRelease.StartServersAsync(3);
        cluster.ProgramFolder = PreviousRelease.Folder;
        var leader = await cluster.LeaderAsync();
        var follower = (leader + 1) % cluster.Size;
        using var leaderApi = new AdminClient(cluster, leader);
        using var followerApi = new AdminClient(cluster, follower);
        using var scratch = new TemporaryFolder();
        var data = cluster.DataDirectory(follower);

        await cluster.KillAsync(follower);
        CopyDirectory(data, scratch.File("earlier"));
        await cluster.StartAgainAsync(follower);

        // The values are large, so that the follower is still catching up when it is killed.
        for (var write = 0; write < LostWrites; write++)
        {
            await leaderApi.PutAsync("/v1/kv/lost", $"{write}".PadRight(500_000));
        }

        await followerApi.GetAsync("/v1/kv/lost?consistent");
        await cluster.KillAsync(follower);
        Directory.Delete(data, recursive: true);
        Directory.Move(scratch.File("earlier"), data);
        await cluster.LaunchAgainAsync(follower);
        Assert.True(SpinWait.SpinUntil(() => FindFile(data) is not null, Eventually.DefaultTimeout), "the follower noticed no loss");
        await cluster.KillAsync(follower);

        Assert.True(FindFile(data) is not null, "the follower caught up before it was killed; record again");
        Directory.Move(data, output.File("data"));
        return new([]);
    }

    private static void CopyDirectory(string source, string target)
    {
        foreach (var file in Directory.GetFiles(source, "*", SearchOption.AllDirectories))
        {
            var copy = new FileInfo(Path.Combine(target, Path.GetRelativePath(source, file)));
            copy.Directory!.Create();
            File.Copy(file, copy.FullName);
        }
    }
}
