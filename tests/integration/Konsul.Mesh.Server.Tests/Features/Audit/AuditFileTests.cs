using System.Diagnostics;
using System.Runtime.Versioning;
using System.Text;
using Konsul.Mesh.Hosting.Lifecycle;
using Konsul.Mesh.Server.Configuration;
using Konsul.Mesh.Server.Features.Audit;
using Konsul.Mesh.Server.Tests.Functional;
using Konsul.Mesh.TestKit;

namespace Konsul.Mesh.Server.Tests.Features.Audit;

[UnsupportedOSPlatform("windows")]
public sealed class AuditFileTests : IDisposable
{
    private readonly string _directory = Directory.CreateTempSubdirectory("konsul-audit-").FullName;

    private string LogPath => Path.Combine(_directory, "audit.log");

    public void Dispose() => Directory.Delete(_directory, recursive: true);

    [Fact]
    public void Append_BeyondTheSize_RotatesAndKeepsTheNewestAndOthersFiles()
    {
        File.WriteAllText($"{LogPath}.1", "logrotate's\n");
        var file = Open(maxBytes: 4);

        for (var i = 0; i < 9; i++)
            file.Append(Encoding.ASCII.GetBytes($"{i}\n"));

        var files = Directory.GetFiles(_directory).Order(StringComparer.Ordinal).ToList();
        Assert.Equal(["4\n5\n", "6\n7\n", "8\n", "logrotate's\n"], files.Select(File.ReadAllText).Order(StringComparer.Ordinal));
        Assert.All(
            files.Except([$"{LogPath}.1"]), f => Assert.Equal(UnixFileMode.UserRead | UnixFileMode.UserWrite, File.GetUnixFileMode(f)));
    }

    [Theory]
    [InlineData(null, "next\n")]
    [InlineData("", "next\n")]
    [InlineData("{\"torn", "{\"torn\nnext\n")]
    public void Append_AfterDeletionTruncationOrATornLine_StartsAWholeLine(string? left, string expected)
    {
        var file = Open();
        file.Append("first\n"u8);
        if (left is null)
            File.Delete(LogPath);
        else
            File.WriteAllText(LogPath, left);

        file.Append("next\n"u8);

        Assert.Equal(expected, File.ReadAllText(LogPath));
    }

    [Fact]
    public async Task Start_UnwritableFile_FailsAndNamesIt()
    {
        Directory.CreateDirectory(LogPath);

        var error = await Assert.ThrowsAsync<StartupException>(() => StartAsync());

        Assert.Equal($"cannot write to --audit-file {LogPath}: Is a directory", error.Message);
    }

    [Fact]
    public async Task Start_NamedPipeWithoutAReader_FailsAtOnce()
    {
        using (var mkfifo = Process.Start("mkfifo", LogPath))
        {
            await mkfifo.WaitForExitAsync();
        }

        var error = await Assert.ThrowsAsync<StartupException>(() => Task.Run(StartAsync).WaitAsync(Eventually.DefaultTimeout));

        Assert.Equal($"cannot write to --audit-file {LogPath}: it is not a regular file", error.Message);
    }

    [Fact]
    public async Task Stop_WithoutAcls_HasWrittenEveryRecordWithItsResource()
    {
        await using (var server = await StartAsync())
        {
            await Task.WhenAll(Enumerable.Range(0, 50).Select(i => server.MustPutAsync($"/v1/kv/{i}")));
        }

        var lines = File.ReadLines(LogPath).Select(l => new AuditLine(System.Text.Json.JsonElement.Parse(l)));
        Assert.Equal(Enumerable.Range(0, 50).Select(i => $"key:{i}").Order(), lines.Select(l => l.Resources.Single()).Order());
    }

    private Task<TestServer> StartAsync() => TestServer.StartAsync(
        directory: Path.Combine(_directory, "data"), change: s => s with { Audit = new AuditSettings { File = LogPath } });

    private AuditFile Open(long maxBytes = 0) =>
        new(new AuditSettings { File = LogPath, MaxBytes = maxBytes, Retain = 2 }, new ManualTimeProvider());
}
