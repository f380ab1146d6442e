using System.Globalization;
using System.Security.Cryptography;
using System.Text;

namespace Konsul.Mesh.Model.Identity;

/// <summary>
/// The server name that sidecars send each other: <c>[subset.]service.namespace.dc.internal.trust-domain</c>, as Consul's.
/// A part that would not make a valid host name is replaced by a digest. SNI only routes; the SPIFFE ID carries the full name.
/// </summary>
public static class ServiceSni
{
    /// <summary>Mesh gateways relay it to their own datacenter's servers. A new datacenter does not know the trust domain yet.</summary>
    public const string Servers = "servers.konsul";

    /// <summary>Takes the place of a service's name in <see cref="ForPort"/> for a port that no Service lists.</summary>
    public const string AnyPod = "pod.konsul";

    private const int MaxLength = 253;
    private const string InstanceMark = "i--";
    private const string PortMark = "i--port";
    private const int InstanceLength = 19;

    /// <summary>Characters kept free for each part that may be put in front: enough for a digest and its dot.</summary>
    private const int Reserved = 30;

    /// <summary>The suffix of all names in a datacenter.</summary>
    public static string For(string datacenter, TrustDomain trustDomain) => Suffix(datacenter, $"{trustDomain}");

    public static string ForService(string qualifiedService, string datacenter, TrustDomain trustDomain, string? subset = null) =>
        ForService(qualifiedService, datacenter, $"{trustDomain}", subset);

    public static string ForService(string qualifiedService, string datacenter, string trustDomain, string? subset = null) =>
        For(QualifiedName.NameOf(qualifiedService), QualifiedName.NamespaceOf(qualifiedService), datacenter, trustDomain, subset);

    public static string For(string service, string ns, string datacenter, TrustDomain trustDomain, string? subset = null) =>
        For(service, ns, datacenter, $"{trustDomain}", subset);

    public static string For(string service, string ns, string datacenter, string trustDomain, string? subset = null)
    {
        // Gateways match by suffix, so each part depends only on what follows it.
        var name = Prepend(service, PrependNamespace(ns, Suffix(datacenter, trustDomain)), MaxLength - Reserved);
        return subset is null ? name : Prepend(subset, name, MaxLength);
    }

    /// <summary>The label that selects one endpoint at a mesh gateway.</summary>
    public static string InstanceLabel(string endpointId) =>
        InstanceMark + Convert.ToHexStringLower(SHA256.HashData(Encoding.UTF8.GetBytes(endpointId)), 0, 8);

    /// <summary>Puts an endpoint's label in front of its service's name, if there is room.</summary>
    public static string ForInstance(string endpointId, string service) =>
        InstanceLength + 1 + service.Length <= MaxLength ? $"{InstanceLabel(endpointId)}.{service}" : service;

    /// <summary>Asks a pod for a target port, if there is room. The label has the form of an instance's.</summary>
    public static string ForPort(int port, string service) =>
        InstanceLength + 1 + service.Length <= MaxLength ? $"{PortMark}{port:D12}.{service}" : service;

    /// <summary>The port in a label from <see cref="SplitInstance"/>; 0 if it has none.</summary>
    public static int PortOf(string? label) => label?.StartsWith(PortMark, StringComparison.Ordinal) == true
        && ushort.TryParse(label.AsSpan(PortMark.Length), NumberStyles.None, CultureInfo.InvariantCulture, out var port) ? port : 0;

    /// <summary>The label of <see cref="ForInstance"/>, if the name has one, and the rest of the name.</summary>
    public static (string? Instance, string Service) SplitInstance(string name) =>
        name.IndexOf('.') == InstanceLength && name.StartsWith(InstanceMark, StringComparison.Ordinal)
            ? (name[..InstanceLength], name[(InstanceLength + 1)..])
            : (null, name);

    private static string Suffix(string datacenter, string trustDomain) =>
        Prepend(datacenter, $"internal.{trustDomain}", MaxLength - (3 * Reserved));

    /// <summary>One label that keeps case apart, so that no tenant can produce the name of another tenant's service.</summary>
    private static string PrependNamespace(string ns, string suffix) => ns.Any(c => c == '.' || char.IsAsciiLetterUpper(c))
        ? $"{Digest(ns)}.{suffix}"
        : Prepend(ns, suffix, MaxLength - (2 * Reserved));

    private static string Prepend(string part, string suffix, int limit)
    {
        (part, suffix) = (part.ToLowerInvariant(), suffix.ToLowerInvariant());
        return $"{(Names.IsHostName(part) && part.Length + 1 + suffix.Length <= limit ? part : Digest(part))}.{suffix}";
    }

    private static string Digest(string part)
    {
        var readable = string.Concat(part.Where(char.IsAsciiLetterOrDigit).Take(12)).ToLowerInvariant();
        return $"{readable}-{Convert.ToHexStringLower(SHA256.HashData(Encoding.UTF8.GetBytes(part)), 0, 8)}";
    }
}
