using System.Globalization;

namespace Konsul.Mesh.Bench.Processes;

/// <summary>Counts a program's user-space instructions with Valgrind, which needs no hardware counters.</summary>
/// <param name="folder">For the launcher and the dumps.</param>
internal sealed class Callgrind(string folder)
{
    public static Task StartAsync(int pid, CancellationToken cancel) => SendAsync(pid, ["instrumentation", "on"], cancel);

    public static Task ZeroAsync(int pid, CancellationToken cancel) => SendAsync(pid, ["zero"], cancel);

    /// <summary>
    /// Writes a launcher with the program's name. The GC's default range exceeds Valgrind's address space, and <c>rep movsb</c> would
    /// count once per byte.
    /// </summary>
    public async Task WrapAsync(string program, CancellationToken cancel)
    {
        var launcher = Path.Combine(folder, Path.GetFileName(program));

        // Valgrind 3.19 gives up on the runtime's DWARF 5, and needs only the symbols.
        var copy = $"{launcher}.stripped";
        await RunAsync("objcopy", ["--strip-debug", program, copy], cancel);
        await File.WriteAllTextAsync(launcher, $"""
            #!/bin/sh
            export DOTNET_GCRegionRange=100000000
            export GLIBC_TUNABLES=glibc.cpu.x86_rep_movsb_threshold=0x1000000:glibc.cpu.x86_rep_stosb_threshold=0x1000000
            exec valgrind -q --tool=callgrind --instr-atstart=no --callgrind-out-file='{folder}/%p' '{copy}' "$@"
            """, cancel);
        if (!OperatingSystem.IsWindows())
        {
            File.SetUnixFileMode(launcher, UnixFileMode.UserRead | UnixFileMode.UserExecute);
        }
    }

    /// <summary>Saves the profile since <see cref="ZeroAsync"/>, for <c>callgrind_annotate</c>.</summary>
    /// <returns>The number of instructions.</returns>
    public async Task<double> DumpAsync(int pid, string path, CancellationToken cancel)
    {
        await SendAsync(pid, ["dump"], cancel);
        File.Move(Directory.GetFiles(folder).Single(f => Path.GetFileName(f).StartsWith($"{pid}.", StringComparison.Ordinal)), path, true);
        var totals = File.ReadLines(path).First(line => line.StartsWith("totals:", StringComparison.Ordinal));
        return double.Parse(totals.Split(' ')[1], CultureInfo.InvariantCulture);
    }

    private static Task SendAsync(int pid, string[] command, CancellationToken cancel) =>
        RunAsync("vgdb", [$"--pid={pid}", .. command], cancel);

    private static async Task RunAsync(string tool, string[] arguments, CancellationToken cancel)
    {
        var result = await Tool.RunAsync(tool, arguments, TimeSpan.FromSeconds(60), cancel);
        if (result.ExitCode != 0)
        {
            throw new BenchException($"{tool} failed: {result.Error}");
        }
    }
}
