namespace Konsul.Mesh.TestKit.Processes;

/// <summary>npm packages beside the scripts that use them. Test programs that run at the same time share folders: one installs, the others wait.</summary>
public static class NodePackages
{
    private static readonly TimeSpan InstallTimeout = TimeSpan.FromMinutes(5);

    /// <summary>Installs what the folder's lock file names, unless it is there.</summary>
    /// <returns>Why there are no packages; null when there are.</returns>
    public static async Task<string?> WhyNotAsync(string folder)
    {
        if (Programs.Find("node") is null || Programs.Find("npm") is null)
        {
            return "node and npm are needed";
        }

        folder = Path.GetFullPath(folder);
        using var turn = await TakeTurnAsync(Path.Combine(Path.GetTempPath(), $"npm{folder.Replace(Path.DirectorySeparatorChar, '-')}.lock"));

        // npm writes this file last.
        if (File.Exists(Path.Combine(folder, "node_modules", ".package-lock.json")))
        {
            return null;
        }

        await using var install = ProgramProcess.Start("npm", "npm", ["ci", "--ignore-scripts", "--no-audit", "--no-fund"], workingDirectory: folder);
        return await install.WaitForExitAsync(InstallTimeout) == 0 ? null : $"the npm packages of {folder} cannot be installed: {install.Output}";
    }

    /// <summary>An open file that is not shared is a lock between processes, and ends with its process.</summary>
    private static async Task<FileStream> TakeTurnAsync(string path)
    {
        FileStream? file = null;
        await Eventually.HoldsAsync(
            $"{path} is free",
            () =>
            {
                file = new FileStream(path, FileMode.OpenOrCreate, FileAccess.ReadWrite, FileShare.None);
                return Task.FromResult(true);
            },
            2 * InstallTimeout);
        return file!;
    }
}
