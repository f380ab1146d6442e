using Konsul.Mesh.Model.Chains;
using Konsul.Mesh.Model.ConfigEntries;
using Konsul.Mesh.Model.Intentions;

namespace Konsul.Mesh.Model.Warnings;

/// <summary>Arguments of authorization checks that have no effect, and traffic that is refused because it cannot be checked.</summary>
internal static class ExternalCheckWarnings
{
    private const string NoTcp = "external authorization checks only HTTP requests";

    public static IEnumerable<SettingWarning> Of(ConfigEntry entry, IConfigEntrySet entries)
    {
        foreach (var check in ExternalCheckReader.Of(entry))
        {
            foreach (var warning in check.Warnings)
                yield return warning;
            if ((check.IsMeshWide ? MeshWide(check, entries) : Own(entry.Name, entries)) is { } problem)
                yield return new(check.Path, problem);
        }

        if ((entry is ServiceDefaults { MutualTlsMode: "permissive" } && ExternalChecks.OfService(entries, entry.Name).Count > 0)
            || (entry is ProxyDefaults { MutualTlsMode: "permissive" } && ExternalCheckReader.Of(entry).Any(c => !c.IsForGateways)))
        {
            yield return new("MutualTLSMode", "has no effect: plaintext would bypass external authorization");
        }

        if (entry is ServiceDefaults { Protocol: "tcp" } && ExternalChecks.OfService(entries, entry.Name).Any(c => c.IsMeshWide))
            yield return new("Protocol", $"is tcp, so every connection is refused: {NoTcp}");
        if (entry is IngressGateway gateway && ExternalChecks.OfIngress(entries, entry.Name).Count > 0)
        {
            foreach (var (i, _) in gateway.Listeners.Index().Where(l => l.Item.Protocol == "tcp"))
                yield return new($"Listeners[{i}]", $"stays closed: {NoTcp}");
        }

        if (entry is AttachedListeners { Parent: { } parent } attached && ExternalChecks.OfIngress(entries, parent.Service).Count > 0)
        {
            foreach (var (i, _) in attached.Listeners.Index().Where(l => !l.Item.IsHttp()))
                yield return new($"Listeners[{i}]", $"stays closed: {NoTcp}");
        }
    }

    private static string? MeshWide(ExternalCheck check, IConfigEntrySet entries) =>
        (check.IsForGateways
            ? entries.OfKind(IngressGateway.KindWord).Any(HasTcpListener)
            : entries.DeclaredProtocolOf("") == "tcp"
                || entries.OfKind(ServiceDefaults.KindWord).Any(e => e is ServiceDefaults { Protocol: "tcp" }))
            ? $"refuses every connection where the protocol is tcp: {NoTcp}"
            : null;

    private static string? Own(string service, IConfigEntrySet entries)
    {
        if (entries.Find(IngressGateway.KindWord, service) is { } gateway)
            return HasTcpListener(gateway) ? $"closes the gateway's tcp listeners: {NoTcp}" : null;
        if (entries.OfKind(AttachedListeners.KindWord).Cast<AttachedListeners>().Any(a => a.Parent?.Service == service && Relays(a)))
            return $"closes the gateway's tls and tcp listeners: {NoTcp}";
        if (entries.Find(TerminatingGateway.KindWord, service) is not null)
            return "has no effect: a terminating gateway runs only the checks of proxy-defaults";
        var linked = entries.OfKind(TerminatingGateway.KindWord).Cast<TerminatingGateway>().SelectMany(g => g.Services);
        return linked.Any(link => Intention.Covers(link.Name, service))
            ? "denies every request through a terminating gateway, which runs only the checks of proxy-defaults"
            : entries.DeclaredProtocolOf(service) == "tcp" ? $"refuses every connection, because the protocol is tcp: {NoTcp}" : null;
    }

    private static bool Relays(AttachedListeners attached) => !attached.Listeners.All(listener => listener.IsHttp());

    private static bool HasTcpListener(ConfigEntry gateway) => ((IngressGateway)gateway).Listeners.Any(l => l.Protocol == "tcp");
}
