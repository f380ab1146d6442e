using System.Globalization;
using System.Net;

namespace Konsul.Mesh.Injection;

/// <summary>What is redirected to a sidecar and what is not, as nftables rules. Pure.</summary>
/// <param name="ProxyUser">Whose connections are the proxy's own.</param>
/// <param name="InboundPort">Where the proxy takes mTLS.</param>
/// <param name="OutboundPort">Where it takes the app's connections.</param>
public sealed record RedirectRules(uint ProxyUser, int InboundPort, int OutboundPort)
{
    private const string Table = "inet konsul_redirect";

    /// <summary>Ports of this machine that anybody may go on calling without the proxy.</summary>
    public IReadOnlyList<int> OpenInboundPorts { get; init; } = [];

    public IReadOnlyList<int> OpenOutboundPorts { get; init; } = [];

    /// <summary>Addresses or networks that the app goes on calling without the proxy.</summary>
    public IReadOnlyList<string> OpenNetworks { get; init; } = [];

    public IReadOnlyList<uint> OpenUsers { get; init; } = [];

    /// <summary>Also good where there are no rules. The first line keeps the second from failing then.</summary>
    public static string Removal { get; } = $"table {Table}\ndelete table {Table}\n";

    /// <summary>The canonical form of an IP address or CIDR block; null if it is neither.</summary>
    public static string? ParseNetwork(string text) =>
        IPNetwork.TryParse(text, out var network) ? network.ToString()
        : IPAddress.TryParse(text, out var address) ? address.ToString()
        : null;

    /// <summary>Takes the place of earlier rules in one step.</summary>
    public override string ToString()
    {
        var (six, four) = (OpenNetworks.Where(IsIpv6), OpenNetworks.Where(n => !IsIpv6(n)));
        return $$"""
            {{Removal}}table {{Table}} {
              chain outgoing {
                type nat hook output priority -100; policy accept;
                meta skuid { {{List(OpenUsers.Prepend(ProxyUser))}} } return
                ip daddr { {{List(four.Prepend("127.0.0.0/8"))}} } return
                ip6 daddr { {{List(six.Prepend("::1"))}} } return
            {{Open(OpenOutboundPorts)}}    meta l4proto tcp redirect to :{{Text(OutboundPort)}}
              }
              chain incoming {
                type nat hook prerouting priority -100; policy accept;
                iifname "lo" return
            {{Open(OpenInboundPorts)}}    meta l4proto tcp redirect to :{{Text(InboundPort)}}
              }
            }

            """;
    }

    private static bool IsIpv6(string network) => network.Contains(':', StringComparison.Ordinal);

    private static string Open(IReadOnlyList<int> ports) => ports.Count == 0 ? "" : $"    tcp dport {{ {List(ports)} }} return\n";

    private static string List<T>(IEnumerable<T> items) =>
        string.Join(", ", items.Distinct().Select(i => Convert.ToString(i, CultureInfo.InvariantCulture)));

    private static string Text(int port) => port.ToString(CultureInfo.InvariantCulture);
}
