using System.Diagnostics;

namespace AspireTests;

public static class Command
{
    public static string Konsulctl { get; } = Path.Combine(Environment.GetEnvironmentVariable("KONSUL_BIN") ?? "", "konsulctl");

    /// <summary>Runs a program that must succeed.</summary>
    /// <returns>Its output.</returns>
    public static async Task<string> RunAsync(string program, params string[] arguments)
    {
        var start = new ProcessStartInfo(program, arguments) { RedirectStandardOutput = true, RedirectStandardError = true };
        using var process = Process.Start(start)!;
        var streams = Task.WhenAll(process.StandardOutput.ReadToEndAsync(), process.StandardError.ReadToEndAsync());
        var output = string.Concat(await streams.WaitAsync(TestApp.Patience));
        await process.WaitForExitAsync();
        Assert.True(process.ExitCode == 0, $"{program} {string.Join(' ', arguments)} exited with {process.ExitCode}:\n{output}");
        return output;
    }
}
