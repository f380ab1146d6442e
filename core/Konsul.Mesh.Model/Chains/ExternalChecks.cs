using Konsul.Mesh.Model.ConfigEntries;

namespace Konsul.Mesh.Model.Chains;

/// <summary>The authorization checks of a proxy: those of proxy-defaults, which a service cannot opt out of, then its own.</summary>
public static class ExternalChecks
{
    /// <summary>The authorizers of proxy-defaults are exempt from its checks, which would otherwise never end.</summary>
    public static IReadOnlyList<ExternalCheck> OfService(IConfigEntrySet entries, string service)
    {
        var common = ExternalCheckReader.Of(entries.ProxyDefaults());
        var isExempt = common.Any(c => c.Service == service);
        return [.. common.Where(c => !c.IsForGateways && !isExempt), .. ExternalCheckReader.Of(entries.Defaults(service))];
    }

    public static IReadOnlyList<ExternalCheck> OfIngress(IConfigEntrySet entries, string gateway) =>
    [
        .. ExternalCheckReader.Of(entries.ProxyDefaults()).Where(c => c.IsForGateways),
        .. ExternalCheckReader.Of(entries.Defaults(gateway)),
    ];
}
