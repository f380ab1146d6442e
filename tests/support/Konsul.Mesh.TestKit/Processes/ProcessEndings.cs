namespace Konsul.Mesh.TestKit.Processes;

/// <summary>The two ways in which a database's programs end. Both dispose the process.</summary>
internal static class ProcessEndings
{
    /// <exception cref="InvalidOperationException">The exit code is not 0.</exception>
    public static async Task<string> OutputAsync(ProgramProcess process)
    {
        await using (process)
        {
            return await process.WaitForExitAsync() == 0
                ? process.StandardOutput
                : throw new InvalidOperationException($"{process.Name} failed: {process.Output}");
        }
    }

    public static async Task ShutDownAsync(ProgramProcess? process, Signal signal)
    {
        if (process is null)
        {
            return;
        }

        await using (process)
        {
            if (!process.HasExited)
            {
                process.Send(signal);
            }

            await process.WaitForExitAsync();
        }
    }
}
