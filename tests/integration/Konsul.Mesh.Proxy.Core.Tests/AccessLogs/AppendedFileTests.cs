using System.Runtime.Versioning;
using System.Text;
using Konsul.Mesh.Net;
using Konsul.Mesh.Proxy.Core.AccessLogs;
using Konsul.Mesh.TestKit;

namespace Konsul.Mesh.Proxy.Core.Tests.AccessLogs;

public sealed class AppendedFileTests : IDisposable
{
    private readonly TemporaryFolder _folder = new();

    public void Dispose() => _folder.Dispose();

    /// <summary>proxy-defaults gives every proxy of a host the same path.</summary>
    [Fact]
    public async Task Write_FromSeveralProxiesToOneFile_LosesNoLine()
    {
        const int proxies = 4;
        const int linesEach = 2000;
        var path = _folder.File("access.log");

        await Task.WhenAll(Enumerable.Range(0, proxies).Select(proxy => Task.Run(() =>
        {
            using var file = new AppendedFile(path);
            for (var line = 0; line < linesEach; line++)
                file.Write(Encoding.ASCII.GetBytes($"{proxy} {line}\n"));
        })));

        Assert.Equal(proxies * linesEach, File.ReadLines(path).Distinct().Count());
    }

    [Fact]
    [UnsupportedOSPlatform("windows")]
    public void Write_ToANewOrRotatedFile_KeepsItFromOtherUsers()
    {
        const UnixFileMode ownerOnly = UnixFileMode.UserRead | UnixFileMode.UserWrite;
        var (path, rotated) = (_folder.File("access.log"), _folder.File("access.log.1"));
        using var file = new AppendedFile(path);

        file.Write("first\n"u8);
        File.Move(path, rotated);
        file.Write("second\n"u8);

        Assert.Equal((ownerOnly, ownerOnly), (File.GetUnixFileMode(rotated), File.GetUnixFileMode(path)));
    }

    [Fact]
    public void Write_AfterTheOpenFileWasTruncated_LeavesNoHole()
    {
        var path = _folder.File("server.log");
        using var log = AppendStream.Open(path);
        log.Write("rotated\n"u8);

        File.WriteAllText(path, "");
        log.Write("kept\n"u8);

        Assert.Equal("kept\n", File.ReadAllText(path));
    }
}
