using System.Text.Json;

namespace Konsul.Mesh.Injection;

/// <summary>
/// What a pod asks of the CNI plugin. It is stored in a variable of the sidecar because, unlike an annotation, that cannot change after
/// admission. A pod's author controls the variable and the CNI daemon runs as root, so only numbers and parsed addresses reach the rules.
/// </summary>
public static class CniRequest
{
    /// <summary>Without the prefix KONSUL_, which would make it an option of the proxy.</summary>
    public const string Variable = "CNI_CAPTURE";

    /// <summary>Linux starts no program with a longer variable.</summary>
    private const int MaxLength = 128 * 1024;

    public static string Format(RedirectRules rules)
    {
        var networks = rules.OpenNetworks.Select(network => network.ToString()).ToList();
        var fields = new Fields(rules.ProxyUser, rules.OpenInboundPorts, rules.OpenOutboundPorts, networks, rules.OpenUsers);
        return JsonSerializer.Serialize(fields, CniRequestJson.Default.Fields);
    }

    /// <exception cref="InjectionException">The text is not a valid request.</exception>
    public static RedirectRules Parse(string text)
    {
        var fields = Deserialize(text);
        if (fields.ExcludeInboundPorts.Concat(fields.ExcludeOutboundPorts).Any(port => port is < 1 or > ushort.MaxValue))
            throw Invalid("a port is not between 1 and 65535");

        var networks = fields.ExcludeOutboundCidrs.Select(cidr =>
            RedirectRules.ParseNetwork(cidr ?? "") ?? throw Invalid("a network is not an IP address or a CIDR block"));
        return new RedirectRules(fields.ProxyUid, SidecarDefaults.InboundPort, SidecarDefaults.OutboundPort)
        {
            OpenInboundPorts = fields.ExcludeInboundPorts,
            OpenOutboundPorts = fields.ExcludeOutboundPorts,
            OpenNetworks = [.. networks],
            OpenUsers = fields.ExcludeUids,
            IsVerifiable = true,
        };
    }

    private static Fields Deserialize(string text)
    {
        if (text.Length > MaxLength)
            throw Invalid("it is too long");
        try
        {
            return JsonSerializer.Deserialize(text, CniRequestJson.Default.Fields) ?? throw Invalid("it is not an object");
        }
        catch (JsonException)
        {
            throw Invalid("it is not JSON, or a field is missing, unknown or of the wrong type");
        }
    }

    private static InjectionException Invalid(string reason) =>
        new($"the variable {Variable} of container {SidecarDefaults.ContainerName} is invalid: {reason}");

    internal sealed record Fields(
        uint ProxyUid,
        IReadOnlyList<int> ExcludeInboundPorts,
        IReadOnlyList<int> ExcludeOutboundPorts,
        IReadOnlyList<string?> ExcludeOutboundCidrs,
        IReadOnlyList<uint> ExcludeUids);
}
