using System.Runtime.Versioning;
using Konsul.Mesh.Server.Startup;
using Konsul.Mesh.Server.Tests.Functional;
using Konsul.Mesh.TestKit;
using Microsoft.Extensions.Logging.Abstractions;

namespace Konsul.Mesh.Server.Tests.Startup;

[UnsupportedOSPlatform("windows")]
public sealed class DataDirectoryTests
{
    [Fact]
    public async Task Start_NewOrWorldReadableDirectory_LeavesOnlyPrivateFiles()
    {
        using var folder = new TemporaryFolder();
        var data = folder.File("data");
        await using (var first = await TestServer.StartAsync(directory: data))
        {
            await first.MustPutAsync("/v1/kv/secret", "value");
            await first.Server.SnapshotAsync();
        }

        AssertPrivate(data);
        foreach (var path in Tree(data))
            Chmod(path, Directory.Exists(path) ? "755" : "644");

        await using (var upgraded = await TestServer.StartAsync(directory: data))
            Assert.Equal("value", (await upgraded.GetAsync("/v1/kv/secret?raw")).Text);

        AssertPrivate(data);
    }

    [Theory]
    [InlineData("notes.txt", "755", "755")]
    [InlineData("raft.conf", "755", "755")]
    [InlineData("lost+found", "1777", "1777")]
    [InlineData("lost+found", "775", "700")]
    [InlineData("kek", "755", "700")]
    public void Prepare_DirectoryWithOtherContent_ChangesOnlyWhatIsTheServers(string other, string before, string after)
    {
        using var folder = new TemporaryFolder();
        Directory.CreateDirectory(folder.File("etcd"));
        File.WriteAllText(folder.File("etcd/lock"), "");
        File.WriteAllText(folder.File(other), "");
        File.CreateSymbolicLink(folder.File("etcd/link"), folder.File(other));
        Chmod(folder.File("etcd/lock"), "664");
        Chmod(folder.File(other), "644");
        Chmod(folder.Path, before);

        DataDirectory.Prepare(folder.Path, folder.File("kek"), NullLogger.Instance);

        Assert.Equal([after, "644", "700", "600"], new[] { "", other, "etcd", "etcd/lock" }.Select(name => Mode(folder.File(name))));
    }

    private static IEnumerable<string> Tree(string root) =>
        Directory.GetFileSystemEntries(root, "*", SearchOption.AllDirectories).Append(root);

    private static void AssertPrivate(string root) =>
        Assert.All(Tree(root), path => Assert.Equal(Directory.Exists(path) ? "700" : "600", Mode(path)));

    private static string Mode(string path) => Convert.ToString((int)File.GetUnixFileMode(path), 8);

    private static void Chmod(string path, string octal) => File.SetUnixFileMode(path, (UnixFileMode)Convert.ToInt32(octal, 8));
}
