using System.Text;
using Konsul.Mesh.Model.Catalog;
using Konsul.Mesh.Model.ConfigEntries.Parts;
using Konsul.Mesh.Model.ConfigEntries.Rules;

namespace Konsul.Mesh.Model.ConfigEntries;

/// <summary>Which paths of an app are reachable without mTLS: its sidecar's registration decides, else the service's defaults, else those of all.</summary>
public static class ExposedPaths
{
    /// <summary>Of <see cref="ProxyRegistration.Kept"/>.</summary>
    public const string Field = "Expose";

    /// <summary>Reads what a registration says, by the rules that entries have. Each path wants a port of its own.</summary>
    /// <exception cref="ConfigEntryException">Names the member and says what is wrong.</exception>
    public static ExposeConfig Read(string json, string path)
    {
        var expose = ConfigEntryReader.ReadForm(Encoding.UTF8.GetBytes(json), ConfigEntryJson.Default.ExposeConfig, path);
        DefaultsRules.Expose(path, expose);
        Rule.Require(expose.Paths.All(p => p.ListenerPort > 0), path, $"{path}.Paths: ListenerPort is required for every path");
        Rule.Require(expose.Paths.DistinctBy(p => p.ListenerPort).Count() == expose.Paths.Length, path, $"{path}.Paths: duplicate listener ports exposed");
        return expose;
    }

    /// <param name="registered">Of its sidecar.</param>
    /// <param name="defaults">The service's own entry.</param>
    /// <param name="common">The entry for all.</param>
    public static IEnumerable<ExposePath> Of(ProxyRegistration registered, ServiceDefaults? defaults, ProxyDefaults? common) =>
        new[] { Registered(registered), defaults?.Expose, common?.Expose }.FirstOrDefault(e => e is { Paths.IsEmpty: false })?.Paths.Where(p => p.ListenerPort > 0) ?? [];

    private static ExposeConfig? Registered(ProxyRegistration proxy)
    {
        try
        {
            return proxy.Kept.TryGetValue(Field, out var json) ? Read(json, Field) : null;
        }
        catch (ConfigEntryException)
        {
            // Registered with a version that gave it back as it came and did nothing with it.
            return null;
        }
    }
}
