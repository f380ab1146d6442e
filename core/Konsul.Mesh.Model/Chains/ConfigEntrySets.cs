using System.Text.Json;
using Konsul.Mesh.Model.ConfigEntries;

namespace Konsul.Mesh.Model.Chains;

/// <summary>Typed accessors for a set of config entries.</summary>
public static class ConfigEntrySets
{
    private const string DefaultProtocol = "tcp";

    public static ServiceRouter? Router(this IConfigEntrySet entries, string service) =>
        entries.Find(ServiceRouter.KindWord, service) as ServiceRouter;

    public static ServiceSplitter? Splitter(this IConfigEntrySet entries, string service) =>
        entries.Find(ServiceSplitter.KindWord, service) as ServiceSplitter;

    public static ServiceResolver? Resolver(this IConfigEntrySet entries, string service) =>
        entries.Find(ServiceResolver.KindWord, service) as ServiceResolver;

    /// <summary>As it was written: the service's own, else the mesh's, else empty.</summary>
    public static string ConcurrencyLimitOf(this IConfigEntrySet entries, string service) =>
        entries.Defaults(service)?.ConcurrencyLimit is { Length: > 0 } own ? own : entries.ProxyDefaults()?.ConcurrencyLimit ?? "";

    public static ServiceDefaults? Defaults(this IConfigEntrySet entries, string service) =>
        entries.Find(ServiceDefaults.KindWord, service) as ServiceDefaults;

    public static ProxyDefaults? ProxyDefaults(this IConfigEntrySet entries) =>
        entries.Find(ConfigEntries.ProxyDefaults.KindWord, "global") as ProxyDefaults;

    /// <summary>A service's protocol: from service-defaults, then proxy-defaults, then tcp.</summary>
    public static string ProtocolOf(this IConfigEntrySet entries, string service) => entries.DeclaredProtocolOf(service) ?? DefaultProtocol;

    /// <summary>The same, but null if no entry sets it.</summary>
    public static string? DeclaredProtocolOf(this IConfigEntrySet entries, string service)
    {
        if (entries.Defaults(service) is { Protocol.Length: > 0 } own)
        {
            return own.Protocol;
        }

        var all = entries.ProxyDefaults()?.Config;
        return all is not null && all.TryGetValue("protocol", out var value) && value.ValueKind == JsonValueKind.String && value.GetString() is { Length: > 0 } word
            ? word.ToLowerInvariant()
            : null;
    }

    /// <summary>The suffix of an error about a service that lacks a protocol.</summary>
    internal static string ProtocolHint(string service, string protocol = "http") =>
        $"; it needs a service-defaults entry named \"{service}\" with Protocol = \"{protocol}\"";

    public static bool IsHttpLike(string protocol) => protocol is "http" or "http2" or "grpc";

    /// <summary>The resolver whose timeouts and balancing apply. A peer's service has its namesake's, if that leads to it.</summary>
    /// <param name="name">A qualified name or a <see cref="PeeredName"/>.</param>
    public static ServiceResolver? SettingsResolver(this IConfigEntrySet entries, string name) =>
        entries.Resolver(PeeredName.ServiceOf(name)) is { } found && (found.Name == name || found.PeerTargets().Contains(name))
            ? found
            : null;

    public static ExportedServices? Exports(this IConfigEntrySet entries) =>
        entries.Find(ExportedServices.KindWord, Names.DefaultNamespace) as ExportedServices;
}
