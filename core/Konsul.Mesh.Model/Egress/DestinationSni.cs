using System.Globalization;

namespace Konsul.Mesh.Model.Egress;

/// <summary>
/// Names one host of a Destination to a terminating gateway: <c>h--LENGTH.HOST.SERVICE-SNI</c>, or <c>a--ADDRESS-a.SERVICE-SNI</c> with
/// hyphens for the colons of an IPv6 address.
/// </summary>
public static class DestinationSni
{
    /// <returns>Null if the result would exceed the length of a host name.</returns>
    public static string? For(string host, string service) =>
        (host.Contains(':') ? $"a--{host.Replace(':', '-').Replace('.', '_')}-a.{service}" : $"h--{host.Length}.{host}.{service}")
            is var name && Names.IsHostName(name) ? name : null;

    /// <returns>Null if the name has no valid host.</returns>
    public static (string Host, string Service)? Split(string name)
    {
        var (host, service) = name.Split('.', 2) switch
        {
            [['a', '-', '-', .. var address, '-', 'a'], var rest] => (address.Replace('-', ':').Replace('_', '.'), rest),
            [['h', '-', '-', .. var digits], var rest]
                when byte.TryParse(digits, CultureInfo.InvariantCulture, out var length) && rest.ElementAtOrDefault(length) == '.' =>
                (rest[..length], rest[(length + 1)..]),
            _ => ("", ""),
        };
        return ExternalHost.Normalize(host) is { } valid ? (valid, service) : null;
    }
}
