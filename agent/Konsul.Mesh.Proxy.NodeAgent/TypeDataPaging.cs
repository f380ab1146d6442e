using Konsul.Mesh.Hosting.Options;
using Konsul.Mesh.Net;
using Konsul.Mesh.Transport.Buffers;
using Konsul.Mesh.Transport.Paging;

namespace Konsul.Mesh.Proxy.NodeAgent;

/// <summary>
/// A native program builds 15 MB of type data at its start, of which an agent uses a quarter. Under a small memory limit, this moves it to
/// a file in the agent's directory, so that the kernel can evict the rest.
/// </summary>
internal static class TypeDataPaging
{
    private const string Section = ".hydrated";
    private const long MaxMemoryLimit = 64 * 1024 * 1024;

    /// <summary>Does nothing unless the process is such an agent. Call it before the process starts any thread.</summary>
    /// <returns>A warning for the log, or null.</returns>
    public static string? Start(ProcessEnvironment environment)
    {
        if (!Platform.IsLinux || !AgentProgram.IsWanted(environment) || CgroupMemory.Find("/") is not { Limit: <= MaxMemoryLimit }
            || AgentProgram.DirectoryOf(environment) is not { } directory)
        {
            return null;
        }

        try
        {
            if (ElfSection.Find(Section) is { } typeData)
            {
                PrivateFiles.CreateDirectory(directory);
                FileBackedMemory.Replace(typeData.Address, typeData.Length, directory);
            }

            return null;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            return $"The agent keeps 15 MB more within its memory limit, because it cannot use a file in {directory}: {e.Message}";
        }
    }
}
