using System.Net;
using System.Net.Sockets;

namespace Konsul.Mesh.Model.Text;

/// <summary>IP addresses and CIDR ranges, as people write them in an allowlist.</summary>
public static class AddressRanges
{
    /// <summary>Refuses the short and octal forms of IPv4, in which "10/8" would mean 0.0.0.10/8.</summary>
    public static bool TryParse(string text, out IPNetwork range)
    {
        range = default;
        var written = text.Split('/')[0];
        if (!IPAddress.TryParse(written, out var address) || address.IsIPv4MappedToIPv6)
            return false;

        var isV4 = address.AddressFamily == AddressFamily.InterNetwork;
        if (isV4 && address.ToString() != written)
            return false;
        return IPNetwork.TryParse(text.Contains('/') ? text : $"{text}/{(isV4 ? 32 : 128)}", out range);
    }

    /// <summary>Null for a valid range, else the reason.</summary>
    public static string? Check(string text) =>
        TryParse(text, out _) ? null : $"must be an IP address or a CIDR range such as 10.0.0.0/8, not \"{DisplayText.Of(text)}\"";

    /// <exception cref="FormatException">With the reason of <see cref="Check"/>.</exception>
    public static IPNetwork Parse(string text) => TryParse(text, out var range) ? range : throw new FormatException(Check(text));

    public static bool Contain(ReadOnlySpan<IPNetwork> ranges, IPAddress? address)
    {
        var plain = address is { IsIPv4MappedToIPv6: true } ? address.MapToIPv4() : address;
        foreach (var range in ranges)
        {
            if (plain is not null && range.Contains(plain))
                return true;
        }

        return false;
    }
}
