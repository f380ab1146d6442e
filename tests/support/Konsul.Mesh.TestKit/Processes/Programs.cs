namespace Konsul.Mesh.TestKit.Processes;

/// <summary>Locates the programs under test and the tools installed on the machine.</summary>
public static class Programs
{
    public static string Root { get; } = FindRoot();

    /// <summary>The folder named by KONSUL_BIN, or <c>dist/bin</c>. A relative path starts at the repository root.</summary>
    public static string Folder { get; } =
        Path.GetFullPath(Environment.GetEnvironmentVariable("KONSUL_BIN") is { Length: > 0 } folder ? folder : "dist/bin", Root);

    public static string Server => In(Folder, "konsul-server");

    public static string Proxy => In(Folder, "konsul-proxy");

    public static string Ctl => In(Folder, "konsulctl");

    /// <summary>A tool that eng/tools/install-test-tools.sh installs from conda-forge, or null.</summary>
    public static string? FindInstalled(string tool)
    {
        var path = InCondaPrefix(tool, tool);
        return Find(tool) ?? (File.Exists(path) ? path : null);
    }

    /// <summary>Where <c>conda_tool</c> in eng/tools/third-party.sh installs a program.</summary>
    public static string InCondaPrefix(string name, string program)
    {
        var cache = Environment.GetEnvironmentVariable("XDG_CACHE_HOME") is { Length: > 0 } folder
            ? folder
            : Path.Combine(Environment.GetFolderPath(Environment.SpecialFolder.UserProfile), ".cache");
        return Path.Combine(cache, "konsul-mesh", name, "bin", program);
    }

    /// <summary>A tool of the machine, or null where it is not installed.</summary>
    public static string? Find(string tool) =>
        (Environment.GetEnvironmentVariable("PATH") ?? "")
            .Split(Path.PathSeparator)
            .Append("/usr/sbin")
            .Select(folder => Path.Combine(folder, tool))
            .FirstOrDefault(File.Exists);

    /// <exception cref="FileNotFoundException">The folder lacks the program.</exception>
    public static string In(string folder, string program)
    {
        var path = Path.Combine(folder, program);
        return File.Exists(path) ? path : throw new FileNotFoundException($"{path} not found; run \"make dist\" or set KONSUL_BIN.");
    }

    private static string FindRoot()
    {
        for (var folder = new DirectoryInfo(AppContext.BaseDirectory); folder is not null; folder = folder.Parent)
        {
            if (File.Exists(Path.Combine(folder.FullName, "Konsul.Mesh.sln")))
            {
                return folder.FullName;
            }
        }

        throw new DirectoryNotFoundException("Konsul.Mesh.sln is in no folder above the running assembly.");
    }
}
