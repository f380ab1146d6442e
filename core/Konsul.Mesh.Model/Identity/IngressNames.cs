using System.Collections.Immutable;
using Konsul.Mesh.Model.ConfigEntries;

namespace Konsul.Mesh.Model.Identity;

/// <summary>
/// The DNS names for which an ingress gateway gets a certificate of the mesh: the hosts of its entry, and those that services have anyway.
/// </summary>
public static class IngressNames
{
    /// <summary>A certificate goes over the wire in every handshake.</summary>
    public const int Most = 100;

    private static readonly string[] Zones = ["konsul", "consul"];

    /// <summary>None where no port shows that certificate.</summary>
    public static ImmutableArray<string> Of(IngressGateway gateway, string datacenter)
    {
        var shown = gateway.Listeners.Where(l => gateway.TlsOf(l) is { CertFile.Length: 0 }).ToList();
        if (shown.Count == 0)
        {
            return [];
        }

        var own = Zones.SelectMany(zone => (string[])[$"*.ingress.{zone}", $"*.ingress.{datacenter.ToLowerInvariant()}.{zone}"]);
        var hosts = shown.SelectMany(l => l.Services).SelectMany(s => s.Hosts).Select(WithoutPort).Where(IsDnsName);
        var namespaced =
            from ns in shown.SelectMany(l => l.Services).Select(s => QualifiedName.NamespaceOf(s.Name).ToLowerInvariant())
            where ns != Names.DefaultNamespace
            from zone in Zones
            select $"*.ingress.{ns}.ns.{zone}";
        return [.. own.Where(IsValid).Concat(hosts).Concat(namespaced.Where(IsValid)).Distinct(StringComparer.Ordinal).Take(Most)];

        static bool IsValid(string wildcard) => Names.IsHostName(wildcard[2..]);
    }

    /// <summary>A host of an entry in lower case; its port says nothing that the listener's does not.</summary>
    public static string WithoutPort(string host)
    {
        var colon = host.LastIndexOf(':');
        var name = colon > 0 && host.IndexOf(':') == colon ? host[..colon] : host;
        return name.ToLowerInvariant();
    }

    private static bool IsDnsName(string host)
    {
        var name = host.StartsWith("*.", StringComparison.Ordinal) ? host[2..] : host;
        return name.All(char.IsAscii) && Uri.CheckHostName(name) == UriHostNameType.Dns;
    }
}
