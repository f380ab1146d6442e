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

    public static async Task<(int Code, string Output)> RunAsync(
        string tool, string[] arguments, Dictionary<string, string>? environment = null)
    {
        await using var process = ProgramProcess.Start(
            tool, Programs.Find(tool)!, arguments, environment, ManifestFiles.At("check"));
        return (await process.WaitForExitAsync(TimeSpan.FromMinutes(5)), process.Output);
    }
}
