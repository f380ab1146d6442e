using System.Diagnostics;
using Konsul.Mesh.Proxy.Core.Identity;
using Konsul.Mesh.TestKit;
using Microsoft.Extensions.Logging.Abstractions;

namespace Konsul.Mesh.Proxy.Core.Tests.Identity;

public sealed class FileSecretsTests
{
    /// <summary>Opening a named pipe blocks until it has a writer, as a read from a frozen disk does.</summary>
    [Fact]
    public async Task File_WhoseReadHangs_IsNamedAndHoldsUpNoOther()
    {
        using var folder = new TemporaryFolder();
        var secrets = new FileSecrets(TimeProvider.System, NullLogger.Instance);
        var frozen = secrets.Users(folder.File("frozen"));
        var other = secrets.Users(folder.File("other"));
        using (var mkfifo = Process.Start("mkfifo", folder.File("frozen")))
        {
            await mkfifo.WaitForExitAsync();
        }

        // One of the two finds the pipe first, and stays there.
        Task[] refreshes = [Task.Run(secrets.Refresh), Task.Run(secrets.Refresh)];
        await Task.WhenAny(refreshes).WaitAsync(Eventually.DefaultTimeout);
        await File.WriteAllTextAsync(folder.File("other"), "");
        for (var i = 0; i < FileSecret<object>.SkipsUntilStalled; i++)
        {
            secrets.Refresh();
        }

        Assert.True(other.IsLoaded);
        Assert.Contains("its disk may be frozen", frozen.Error);
        File.OpenHandle(folder.File("frozen"), FileMode.Open, FileAccess.Write, FileShare.ReadWrite).Dispose();
        await Task.WhenAll(refreshes).WaitAsync(Eventually.DefaultTimeout);
        Assert.Null(frozen.Error);
    }
}
