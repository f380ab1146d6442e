using Google.Protobuf;
using Konsul.Mesh.Wire.Caching;
using Konsul.Mesh.Wire.Directories;
using Konsul.Mesh.Wire.V1;

namespace Konsul.Mesh.Wire.Tests.Caching;

public sealed class DirectoryLogTests : IDisposable
{
    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory();

    private string FilePath => Path.Combine(_folder.FullName, "directory.bin");

    public void Dispose() => _folder.Delete(recursive: true);

    [Fact]
    public void Read_FileCutOrDamagedAnywhere_IsAnEarlierDirectoryOrNone()
    {
        var log = new DirectoryLog(FilePath, 1);
        log.Write(Of(1));
        var first = new FileInfo(FilePath).Length;
        log.Write(Of(2));
        var bytes = File.ReadAllBytes(FilePath);
        Assert.Equal(2UL, Version());

        for (var i = 0; i < bytes.Length; i++)
        {
            foreach (var damaged in (byte[][])[bytes[..i], [.. bytes[..i], (byte)~bytes[i], .. bytes[(i + 1)..]]])
            {
                File.WriteAllBytes(FilePath, damaged);
                Assert.Equal(i < first ? null : 1UL, Version());
            }
        }
    }

    [Fact]
    public void Read_FileOfAnotherProxy_IsIgnored()
    {
        new DirectoryLog(FilePath, 2).Write(Of(1));

        Assert.Null(Version());
    }

    [Fact]
    public void Write_ManyChanges_KeepsTheFileBounded()
    {
        var log = new DirectoryLog(FilePath, 1);

        for (var version = 1UL; version <= 100; version++)
            log.Write(Of(version, size: 10_000));

        Assert.Equal(100UL, Version());
        Assert.InRange(new FileInfo(FilePath).Length, 1, 300_000);
    }

    [Fact]
    public void Write_AfterAnotherProcessReplacedTheFile_WritesItWhole()
    {
        var log = new DirectoryLog(FilePath, 1);
        log.Write(Of(1));
        new DirectoryLog(FilePath, 1).Write(ServiceDirectory.Empty);

        log.Write(Of(1).With([("db", new DirectoryEntry { Service = "db" })], null));

        Assert.Equal(1UL, Version());
    }

    private static ServiceDirectory Of(ulong version, int size = 1) => ServiceDirectory.Empty.With(
        [("api", new DirectoryEntry { Service = "api", Version = version, Resources = ByteString.CopyFrom(new byte[size]) })], null);

    private ulong? Version() => new DirectoryLog(FilePath, 1).Read()?.Find("api")?.Version;
}
