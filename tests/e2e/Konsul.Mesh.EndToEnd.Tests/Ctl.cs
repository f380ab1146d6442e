using Konsul.Mesh.TestKit.Processes;

namespace Konsul.Mesh.EndToEnd.Tests;

/// <summary>The real konsulctl against the server of a mesh.</summary>
internal static class Ctl
{
    public static async Task<(int Code, string Output)> RunAsync(MeshHarness mesh, params string[] arguments)
    {
        await using var process = Start(mesh, arguments);
        var code = await process.WaitForExitAsync();
        return (code, process.Output);
    }

    /// <summary>The standard output of a command that must succeed.</summary>
    public static async Task<string> StandardOutputAsync(MeshHarness mesh, params string[] arguments)
    {
        await using var process = Start(mesh, arguments);
        Assert.True(await process.WaitForExitAsync() == 0, process.Output);
        return process.StandardOutput;
    }

    /// <summary>The default timeout of 10 s can pass on a busy machine.</summary>
    private static ProgramProcess Start(MeshHarness mesh, string[] arguments) => ProgramProcess.Start(
        "konsulctl", Programs.Ctl, [.. arguments, "--timeout", "100s", "--address", mesh.Server.Http.BaseAddress!.ToString()]);
}
