using System.Reflection;
using System.Runtime.Loader;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

namespace Konsul.Mesh.AspNetCore.Configuration;

/// <summary>
/// Whether the app uses the mesh. Tests and build tools run the app's own startup code with its own settings, and would otherwise need
/// its token and take its calls.
/// </summary>
/// <param name="readSetting">Runs the app's own code. Null leaves the decision to who runs the app.</param>
internal sealed class MeshSwitch(Func<bool?> readSetting, IServiceCollection services, IHostEnvironment environment)
{
    private const string TestHost = "Microsoft.AspNetCore.TestHost";
    private const string MvcTesting = "Microsoft.AspNetCore.Mvc.Testing";

    /// <summary>The program with which a build generates OpenAPI documents.</summary>
    private const string DocumentTool = "GetDocument.Insider";

    private int _hasBegun;
    private volatile string? _whyOff;

    public bool IsOn => WhyOff is null;

    /// <summary>Null if the mesh is on. The first use decides. A client that the app needs for that decision finds the mesh on.</summary>
    public string? WhyOff => _hasBegun == 0 && Interlocked.Exchange(ref _hasBegun, 1) == 0 ? _whyOff = Decide() : _whyOff;

    private string? Decide()
    {
        var setting = SettingNames.Spelling["enabled"];
        if (readSetting() is { } isEnabled)
        {
            return isEnabled ? null : $"{setting} is false";
        }

        return FindTool() is { } tool ? $"{tool} runs the app, and {setting} is not set" : null;
    }

    private string? FindTool()
    {
        var program = Assembly.GetEntryAssembly()?.GetName().Name;
        if (program == DocumentTool)
        {
            return "the OpenAPI generator";
        }

        // A test server comes with a lifetime that ignores signals.
        var lifetime = services.LastOrDefault(service => service.ServiceType == typeof(IHostLifetime));
        if (lifetime?.ImplementationType?.Namespace is TestHost or MvcTesting)
        {
            return "a test server";
        }

        // On Kestrel, WebApplicationFactory registers nothing of its own. It names the app, which is then not the running program.
        var isHosted = environment.ApplicationName != program;
        return isHosted && AssemblyLoadContext.Default.Assemblies.Any(assembly => assembly.GetName().Name == MvcTesting)
            ? "WebApplicationFactory"
            : null;
    }
}
