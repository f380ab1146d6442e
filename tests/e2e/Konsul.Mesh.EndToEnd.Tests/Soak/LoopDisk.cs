using Konsul.Mesh.TestKit;
using Konsul.Mesh.TestKit.Processes;

namespace Konsul.Mesh.EndToEnd.Tests.Soak;

/// <summary>An ext4 file system in a file. Unlike a tmpfs it can be frozen, so that every write hangs as on a detached volume.</summary>
internal sealed class LoopDisk : IAsyncDisposable
{
    /// <summary>Without this guard, a failed mount would have the fault hit the machine's own file system.</summary>
    private const string IfMounted = """mountpoint -q "$1" &&""";

    private readonly TemporaryFolder _folder = new();

    private LoopDisk() => Path = Directory.CreateDirectory(_folder.File("mounted")).FullName;

    public string Path { get; }

    /// <summary>Skips the test where no such disk can be mounted.</summary>
    public static async Task<LoopDisk> MountAsync(int megabytes)
    {
        var disk = new LoopDisk();
        var failure = await disk.TryRunAsync($"""
            truncate -s {megabytes}M "$1.img" && mkfs.ext4 -q -m 0 "$1.img" && mount -o loop "$1.img" "$1" && chmod 777 "$1" "$1/.."
            """);
        if (failure is not null)
        {
            await disk.DisposeAsync();
            Assert.Skip($"an ext4 file system cannot be mounted here: {failure}");
        }

        return disk;
    }

    public Task FreezeAsync() => RunAsync($"""{IfMounted} fsfreeze --freeze "$1" """);

    /// <summary>Does nothing if it is not frozen.</summary>
    public Task ThawAsync() => TryRunAsync($"""{IfMounted} fsfreeze --unfreeze "$1" """);

    /// <summary>Large blocks first, and then what they leave.</summary>
    public Task FillAsync() => RunAsync($$"""
        {{IfMounted}} { for size in 1M 1k; do dd if=/dev/zero of="$1/filler-$size" bs=$size conv=fsync; done 2>/dev/null; true; }
        """);

    public Task FreeAsync() => RunAsync("""rm "$1"/filler-*""");

    public async ValueTask DisposeAsync()
    {
        await ThawAsync();
        await RunAsync("""! mountpoint -q "$1" || umount "$1" """);
        _folder.Dispose();
    }

    private async Task RunAsync(string script) => Assert.Null(await TryRunAsync(script));

    private async Task<string?> TryRunAsync(string script)
    {
        await using var shell = ProgramProcess.Start("sh", "/bin/sh", ["-c", $"PATH=$PATH:/usr/sbin; {script}", "sh", Path]);
        return await shell.WaitForExitAsync() == 0 ? null : $"{script}: {shell.Output}";
    }
}
