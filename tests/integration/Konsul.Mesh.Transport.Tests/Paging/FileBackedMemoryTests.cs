using System.Runtime.InteropServices;
using System.Runtime.Versioning;
using Konsul.Mesh.TestKit;
using Konsul.Mesh.Transport.Paging;

namespace Konsul.Mesh.Transport.Tests.Paging;

[SupportedOSPlatform("linux")]
public sealed class FileBackedMemoryTests : IDisposable
{
    private readonly TemporaryFolder _folder = new();

    /// <summary>Neither end is on a page boundary. It is never freed, because the allocator must not get the mapping.</summary>
    private readonly nint _address = Marshal.AllocHGlobal(1 << 20) + 100;
    private readonly byte[] _content = new byte[500_000];

    public FileBackedMemoryTests()
    {
        Assert.SkipUnless(OperatingSystem.IsLinux(), "needs mremap");
        new Random(1).NextBytes(_content);
        Marshal.Copy(_content, 0, _address, _content.Length);
    }

    public void Dispose() => _folder.Dispose();

    [Fact]
    public void Replace_KeepsTheContentWritable_AndLeavesNoFile()
    {
        FileBackedMemory.Replace(_address, _content.Length, _folder.Path);
        _content[200_000] ^= 1;
        Marshal.WriteByte(_address, 200_000, _content[200_000]);

        Assert.Equal(_content, Read());
        Assert.Contains(_folder.Path, MappingOf(_address + 200_000));
        Assert.Empty(Directory.GetFiles(_folder.Path));
    }

    [Fact]
    public void Replace_WithoutAFile_LeavesTheMemoryAsItWas()
    {
        Assert.ThrowsAny<IOException>(() => FileBackedMemory.Replace(_address, _content.Length, _folder.File("missing")));

        Assert.Equal(_content, Read());
    }

    [Fact]
    public void Section_OfTheExecutable_IsFoundWhereItIsLoaded()
    {
        var code = ElfSection.Find(".text")!;

        Assert.Matches($" r-xp .*/{Path.GetFileName(Environment.ProcessPath)}$", MappingOf(code.Address));
        Assert.Equal(MappingOf(code.Address), MappingOf(code.Address + code.Length - 1));
        Assert.Null(ElfSection.Find(".tex"));
    }

    private static string MappingOf(nint address) => File.ReadLines("/proc/self/maps").First(line =>
        line.Split(' ', '-') is [var start, var end, ..] && Convert.ToInt64(start, 16) <= address && address < Convert.ToInt64(end, 16));

    private byte[] Read()
    {
        var bytes = new byte[_content.Length];
        Marshal.Copy(_address, bytes, 0, bytes.Length);
        return bytes;
    }
}
