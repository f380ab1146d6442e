using System.Globalization;
using System.Net;

namespace Konsul.Mesh.Model.Egress;

/// <summary>A host name or address outside the mesh. With its port it names passthrough traffic; no service name has a colon.</summary>
public static class ExternalHost
{
    /// <summary>Stands for the hosts beyond a cardinality limit.</summary>
    public const string Overflow = "*:*";

    /// <summary>A lower-case name or a canonical address, without brackets or zone. Null if the text is neither.</summary>
    public static string? Normalize(string? text) =>
        IPAddress.TryParse(text, out var address) ? Of(address)
        : text?.TrimEnd('.') is { } name && Names.IsHostName(name) && !IsAddress(name) ? name.ToLowerInvariant()
        : null;

    public static string Of(IPAddress address) =>
        (address.IsIPv4MappedToIPv6 ? address.MapToIPv4() : new IPAddress(address.GetAddressBytes())).ToString();

    public static bool IsAddress(string? host) => IPAddress.IsValid(host);

    /// <summary>Tells HOST:PORT and <see cref="Overflow"/> from a service name.</summary>
    public static bool IsAuthority(string name) => name.Contains(':');

    public static string Authority(string host, int port) => host.Contains(':') ? $"[{host}]:{port}" : $"{host}:{port}";

    /// <summary>Null unless the text is HOST:PORT.</summary>
    public static (string Host, int Port)? Parse(string authority) =>
        authority.LastIndexOf(':') is > 0 and var colon && Normalize(authority[..colon]) is { } host
        && ushort.TryParse(authority.AsSpan(colon + 1), NumberStyles.None, CultureInfo.InvariantCulture, out var port) && port > 0
            ? (host, port)
            : null;
}
