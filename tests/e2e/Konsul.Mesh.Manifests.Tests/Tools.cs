using Konsul.Mesh.TestKit;
using Konsul.Mesh.TestKit.Processes;

namespace Konsul.Mesh.Manifests.Tests;

/// <summary>External programs on PATH.</summary>
internal static class Tools
{
    /// <summary>Skips the test, naming the tools that are missing.</summary>
    public static void Require(params string[] tools)
    {
        var missing = tools.Where(tool => Programs.Find(tool) is null).ToArray();
        Assert.SkipWhen(missing.Length > 0, $"not installed: {string.Join(", ", missing)}");
    }

    /// <summary>The output goes through a file, because a rendered chart has more lines than a process keeps.</summary>
    public static async Task<(int Code, string Output)> RunAsync(
        string tool, string[] arguments, Dictionary<string, string>? environment = null)
    {
        using var folder = new TemporaryFolder();
        var output = folder.File("output");
        string[] redirected = ["-c", "exec \"$@\" > \"$0\" 2>&1", output, Programs.Find(tool)!, .. arguments];
        await using var process = ProgramProcess.Start(tool, "/bin/sh", redirected, environment, ManifestFiles.At("check"));
        var code = await process.WaitForExitAsync(TimeSpan.FromMinutes(5));
        return (code, (await File.ReadAllTextAsync(output)).TrimEnd('\n'));
    }
}
