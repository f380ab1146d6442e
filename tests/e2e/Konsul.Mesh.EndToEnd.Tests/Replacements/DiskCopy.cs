using Konsul.Mesh.TestKit.Processes;

namespace Konsul.Mesh.EndToEnd.Tests.Replacements;

/// <summary>A server's data directory as a snapshot of its virtual machine would keep it.</summary>
internal static class DiskCopy
{
    /// <summary>Pauses the server meanwhile, and returns a second later, so that steady writes have made the copy old.</summary>
    public static async Task TakeAsync(ProgramProcess server, string directory)
    {
        server.Send(Signal.Stop);
        await using var copy = ProgramProcess.Start("cp", "cp", ["-a", directory, directory + ".copy"]);
        var code = await copy.WaitForExitAsync();
        server.Send(Signal.Continue);
        Assert.True(code == 0, copy.Output);
        await Task.Delay(TimeSpan.FromSeconds(1));
    }

    public static void Restore(string directory)
    {
        Directory.Delete(directory, recursive: true);
        Directory.Move(directory + ".copy", directory);
    }
}
