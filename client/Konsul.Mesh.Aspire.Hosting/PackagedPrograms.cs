using System.Reflection;
using System.Runtime.InteropServices;
using Aspire.Hosting;
using Aspire.Hosting.ApplicationModel;

namespace Konsul.Mesh.Aspire.Hosting;

/// <summary>Runs the portable server and proxy in this package's tools folder.</summary>
internal static class PackagedPrograms
{
    /// <summary>Package.targets records the folder under this key.</summary>
    private const string MetadataKey = "KonsulProgramsPath";

    /// <summary>The <c>dotnet</c> whose runtime runs the app host. A self-contained app host uses the one on the PATH.</summary>
    public static string Dotnet { get; } = FindDotnet();

    /// <summary>Makes a resource whose command is <see cref="Dotnet"/> run the program.</summary>
    /// <exception cref="DistributedApplicationException">The program is not where the app host's build found it.</exception>
    public static IResourceBuilder<T> Running<T>(this IResourceBuilder<T> resource, string program)
        where T : ExecutableResource
    {
        var metadata = resource.ApplicationBuilder.AppHostAssembly?.GetCustomAttributes<AssemblyMetadataAttribute>();
        var folder = metadata?.FirstOrDefault(attribute => attribute.Key == MetadataKey)?.Value
            ?? throw new DistributedApplicationException(
                $"The app host does not know where {program} is. Reference the package Konsul.Mesh.Aspire.Hosting with its build assets.");

        var assembly = Path.Combine(folder, $"{program}.dll");
        if (!File.Exists(assembly))
        {
            throw new DistributedApplicationException($"{assembly} is missing. Restore the app host's packages and build it again.");
        }

        // The programs start more often than they run hot, so profiling for the JIT would only slow them down.
        return resource.WithArgs("--roll-forward", "Major", assembly).WithEnvironment("DOTNET_TieredPGO", "0");
    }

    private static string FindDotnet()
    {
        // The runtime is in ROOT/shared/Microsoft.NETCore.App/VERSION.
        var root = Path.GetFullPath(Path.Combine(RuntimeEnvironment.GetRuntimeDirectory(), "..", "..", ".."));
        var host = Path.Combine(root, OperatingSystem.IsWindows() ? "dotnet.exe" : "dotnet");
        return File.Exists(host) ? host : "dotnet";
    }
}
