using Konsul.Mesh.TestKit.Processes;

namespace Konsul.Mesh.EndToEnd.Tests;

/// <summary>The real konsulctl against the server of a mesh.</summary>
internal static class Ctl
{
    public static async Task<(int Code, string Output)> RunAsync(MeshHarness mesh, params string[] arguments)
    {
        // The default timeout of 10 s can pass on a busy machine.
        await using var process = ProgramProcess.Start(
            "konsulctl", Programs.Ctl, [.. arguments, "--timeout", "100s", "--address", mesh.Server.Http.BaseAddress!.ToString()]);
        var code = await process.WaitForExitAsync();
        return (code, process.Output);
    }
}
