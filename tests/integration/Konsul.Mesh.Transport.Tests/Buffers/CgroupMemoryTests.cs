using Konsul.Mesh.Transport.Buffers;

namespace Konsul.Mesh.Transport.Tests.Buffers;

public sealed class CgroupMemoryTests : IDisposable
{
    private readonly DirectoryInfo _root = Directory.CreateTempSubdirectory();

    public void Dispose() => _root.Delete(recursive: true);

    [Theory]
    [InlineData("0::/", "memory.max=1000", 1000L)]
    [InlineData("0::/a/b", "a/b/memory.max=max a/memory.max=1000 memory.max=2000", 1000L)]
    [InlineData("0::/a", "a/memory.max=max", null)]
    [InlineData("4:memory:/docker/1\n0::/", "memory/memory.limit_in_bytes=1000", 1000L)]
    [InlineData("4:memory:/", "memory/memory.limit_in_bytes=9223372036854771712", null)]
    public void Find_TakesTheLowestLimitOfTheHierarchy(string membership, string files, long? expected)
    {
        Write("proc/self/cgroup", membership);
        foreach (var file in files.Split(' ').Select(assignment => assignment.Split('=')))
        {
            Write($"sys/fs/cgroup/{file[0]}", file[1]);
        }

        Assert.Equal(expected, CgroupMemory.Find(_root.FullName)?.Limit);
    }

    [Theory]
    [InlineData("0::/a/b", "a", "memory.max", "anon 100\nfile 5000\nkernel 900\nsock 20\nslab_unreclaimable 3\nanon_thp 100", 123)]
    [InlineData("4:memory:/a/b", "memory/a", "memory.limit_in_bytes", "rss 1\nshmem 1\ntotal_cache 50\ntotal_rss 100\ntotal_shmem 2", 102)]
    public void Usage_AddsWhatTheLimitedAncestorCannotReclaim(
        string membership, string folder, string limitFile, string statistics, long expected)
    {
        Write("proc/self/cgroup", membership);
        Write($"sys/fs/cgroup/{folder}/{limitFile}", "1000");
        Write($"sys/fs/cgroup/{folder}/memory.stat", statistics);

        using var usage = CgroupUsageFile.TryOpen(CgroupMemory.Find(_root.FullName)!);
        var (processes, kernel) = usage!.Read(openSockets: 0);

        Assert.Equal(expected, processes + kernel);
    }

    [Theory]
    [InlineData(1000, 4_000_000)]
    [InlineData(10, 10 * BufferBudget.SocketCost)]
    public void Usage_OfVersion1_HasTheKernelMemoryThatSocketsCanExplain(int openSockets, long expected)
    {
        Write("own/memory.stat", "rss 1\ntotal_rss 100");
        Write("own/memory.kmem.usage_in_bytes", "4000000");

        using var usage = CgroupUsageFile.TryOpen(new CgroupMemory(Path.Join(_root.FullName, "own"), Limit: 1000));

        Assert.Equal((100, expected), usage!.Read(openSockets));
    }

    private void Write(string file, string text)
    {
        _root.CreateSubdirectory(Path.GetDirectoryName(file)!);
        File.WriteAllText(Path.Join(_root.FullName, file), text + "\n");
    }
}
