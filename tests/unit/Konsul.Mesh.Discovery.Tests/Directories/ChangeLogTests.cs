using Konsul.Mesh.Discovery.Directories;

namespace Konsul.Mesh.Discovery.Tests.Directories;

public sealed class ChangeLogTests
{
    [Theory]
    [InlineData(ChangeLog.Capacity, ChangeLog.Capacity)]
    [InlineData(ChangeLog.Capacity + 1, null)]
    public void Read_FarBehind_ReturnsEveryChangeOrNone(int changes, int? expected)
    {
        var (log, cursor) = (new ChangeLog(), 0L);
        log.Append([.. Enumerable.Range(0, changes).Select(i => new DirectoryChange($"s{i}", false))]);

        Assert.Equal(expected, log.Read(ref cursor, null)?.Count);

        log.Append([new("prod/api", false), new("shop/till", false)]);
        Assert.Equal(["prod/api"], log.Read(ref cursor, ["prod"])!);
    }
}
