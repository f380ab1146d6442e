using System.Globalization;
using Konsul.Mesh.AspNetCore.Configuration;
using Konsul.Mesh.Hosting.Lifecycle;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Options;

namespace Konsul.Mesh.AspNetCore;

/// <summary>The mesh's settings as one container sees them.</summary>
/// <remarks>It resolves the options late, because the app may configure them with a client that depends on the mesh.</remarks>
internal sealed class AppSettings(IServiceProvider services, IHostEnvironment environment, SharedMember shared)
{
    /// <summary>The injector sets it. It is outside the mesh's section, which holds only the app's own settings.</summary>
    private const string PodUpstreamPorts = "Konsul:Pod:UpstreamPorts";

    public KonsulMeshOptions Options => Monitor.CurrentValue;

    /// <summary>The options while the host is built. They are a copy, so the app can change its configuration until it runs.</summary>
    public KonsulMeshOptions Early => field ??= ReadEarly();

    private IOptionsMonitor<KonsulMeshOptions> Monitor => services.GetRequiredService<IOptionsMonitor<KonsulMeshOptions>>();

    /// <returns>Null if it is not set. An invalid value counts as true, so that the start refuses it.</returns>
    public bool? ReadEnabled() => Early.Enabled
        ?? (Early.Settings.TryGetValue(nameof(Early.Enabled), out var text) && !string.IsNullOrEmpty(text) ? true : null);

    /// <exception cref="StartupException">A setting is invalid.</exception>
    public MeshSettings Read(KonsulMeshOptions options) =>
        MeshSettings.Read(options.Settings, environment.ApplicationName, shared.ProcessSuffix);

    public IDisposable? OnChange(Action changed) => Monitor.OnChange(_ => changed());

    /// <exception cref="StartupException">A port is invalid.</exception>
    public int[] UpstreamPortsOf(MeshSettings settings) => settings.Sidecar.Service is { } service
        ? [.. service.Upstreams.Select(upstream => upstream.LocalPort)]
        : [.. SettingValues.ToList(services.GetRequiredService<IConfiguration>()[PodUpstreamPorts]).Select(ToPort)];

    private static int ToPort(string text) => ushort.TryParse(text, CultureInfo.InvariantCulture, out var port)
        ? port
        : throw new StartupException(ExitCode.Usage, $"{PodUpstreamPorts} must list ports, not \"{text}\"");

    private KonsulMeshOptions ReadEarly()
    {
        try
        {
            return services.GetRequiredService<IOptionsFactory<KonsulMeshOptions>>().Create(name: "");
        }
        catch (Exception)
        {
            // The app's callback may need what it sets up after Build(). The start runs it again, and reports a failure.
            var configured = new KonsulMeshOptions();
            var section = services.GetRequiredService<IConfiguration>().GetSection(KonsulMeshOptions.SectionName);
            SectionReader.CopyTo(section, configured.Settings);
            return configured;
        }
    }
}
